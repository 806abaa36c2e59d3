package weir.host;

import com.esotericsoftware.kryo.Kryo;
import com.esotericsoftware.kryo.Serializer;
import com.esotericsoftware.kryo.io.Input;
import com.esotericsoftware.kryo.io.Output;
import weir.host.RawFormat;

/** Gives Kryo 2 the default serializers that {@link RawFormat} needs. */
final class KryoDefaults {
    /** A part of each mark, since Kryo 2 and Kryo 5 cannot read each other's bytes. */
    static final String FORMAT = " Kryo 2";

    private KryoDefaults() {}

    static void install(Kryo kryo) {
        kryo.setDefaultSerializer(RawFormat.MarkedFields::new);
        kryo.addDefaultSerializer(Enum.class, new EnumNames());
    }

    /** Kryo 2 itself writes an enum's position. */
    @SuppressWarnings({"rawtypes", "unchecked"})
    private static final class EnumNames extends Serializer<Enum> {
        EnumNames() {
            super(false, true);
        }

        @Override
        public void write(Kryo kryo, Output output, Enum constant) {
            output.writeString(constant.name());
        }

        @Override
        public Enum read(Kryo kryo, Input input, Class<Enum> type) {
            // A constant with a body has a class of its own.
            Class declaring = type.isEnum() ? type : type.getSuperclass();
            return Enum.valueOf(declaring, input.readString());
        }
    }
}
