package weir.host;

import com.esotericsoftware.kryo.Kryo;
import com.esotericsoftware.kryo.Serializer;
import com.esotericsoftware.kryo.SerializerFactory;
import com.esotericsoftware.kryo.serializers.EnumNameSerializer;
import weir.host.RawFormat;

/** Gives Kryo 5 the default serializers that {@link RawFormat} needs. */
final class KryoDefaults {
    /** A part of each mark. It is empty because Kryo 5 was the first to write them. */
    static final String FORMAT = "";

    private KryoDefaults() {}

    static void install(Kryo kryo) {
        kryo.setDefaultSerializer(new SerializerFactory.BaseSerializerFactory<Serializer<?>>() {
            @Override
            @SuppressWarnings("rawtypes")
            public Serializer<?> newSerializer(Kryo own, Class type) {
                return new RawFormat.MarkedFields(own, type);
            }
        });
        kryo.addDefaultSerializer(Enum.class, EnumNameSerializer.class);
    }
}
