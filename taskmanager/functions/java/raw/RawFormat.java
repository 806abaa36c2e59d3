package weir.host;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.esotericsoftware.kryo.Kryo;
import com.esotericsoftware.kryo.io.Input;
import com.esotericsoftware.kryo.io.Output;
import com.esotericsoftware.kryo.serializers.FieldSerializer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashSet;
import java.util.Set;
import java.util.zip.CRC32;
import org.apache.flink.api.common.serialization.SerializerConfigImpl;
import org.apache.flink.api.common.typeinfo.TypeInformation;
import org.apache.flink.api.common.typeutils.TypeSerializer;
import org.apache.flink.api.common.typeutils.TypeSerializerSnapshot;
import org.apache.flink.api.java.typeutils.runtime.kryo.KryoSerializer;
import org.apache.flink.core.memory.DataInputDeserializer;
import org.apache.flink.core.memory.DataOutputSerializer;
import org.apache.flink.table.data.RawValueData;
import org.apache.flink.table.types.DataType;
import org.apache.flink.table.types.logical.LogicalType;
import org.apache.flink.table.types.logical.LogicalTypeRoot;
import org.apache.flink.table.types.logical.RawType;
import weir.plan.Fields;

/**
 * RAW values as bytes. These may lie in state for years, and a serializer that has changed meanwhile
 * would read other values from them without noticing. So a RAW type has a mark, which is a checksum of
 * what decides its bytes. Each value begins with the mark, and the name of a field of state ends with
 * it, so that a release is refused before it starts. Kryo also writes objects of classes that no type
 * names, and each of them gets a mark of its own. An instance belongs to one thread.
 */
public final class RawFormat {
    private static final int MARK_BYTES = 4;
    private static final int LENGTH_MIN = 1 << 30;
    private static final int LENGTH_MASK = (1 << 29) - 1;

    private final TypeSerializer<Object> serializer;
    private final int mark;
    private final String className;
    private final DataOutputSerializer buffer = new DataOutputSerializer(64);

    public RawFormat(LogicalType logical) {
        serializer = serializerOf(logical);
        mark = Integer.reverseBytes(markOf(logical)); // it is stored little-endian
        className = logical.getDefaultConversion().getName();
        if (serializer instanceof KryoSerializer<?> kryo) {
            markObjects(kryo.getKryo(), logical.getDefaultConversion());
        }
    }

    /** The maximal length of the VARBINARY of a DataStream's RAW field. It depends only on the class, since it may be in a state's type. */
    public static int lengthOf(LogicalType raw) {
        return LENGTH_MIN + (raw.getDefaultConversion().getName().hashCode() & LENGTH_MASK);
    }

    boolean hasWritten(byte[] value) {
        return value.length >= MARK_BYTES && ByteBuffer.wrap(value).getInt() == mark;
    }

    public Object read(byte[] data, int at, int length) {
        DataInputDeserializer in = new DataInputDeserializer(data, at, length);
        try {
            if (length < MARK_BYTES || in.readInt() != mark) {
                throw changed(className);
            }
            return serializer.deserialize(in);
        } catch (IOException e) {
            throw new UncheckedIOException("the bytes are no RAW value of " + className, e);
        }
    }

    /** The result is valid until the next call. */
    DataOutputSerializer write(Object value) {
        try {
            buffer.clear();
            buffer.writeInt(mark);
            serializer.serialize(value, buffer);
            return buffer;
        } catch (IOException e) {
            throw new UncheckedIOException("a RAW value of " + className + " cannot be serialized", e);
        }
    }

    /** The name under which state of this type is stored. A bare hint RAW names no class, but its field does. */
    static String storedName(String name, DataType type) {
        if (type.getLogicalType().is(LogicalTypeRoot.RAW)) {
            StringBuilder text = new StringBuilder().append(markOf(type.getLogicalType()));
            if (serializerOf(type.getLogicalType()) instanceof KryoSerializer && !RawValueData.class.isAssignableFrom(type.getConversionClass())) {
                describe(type.getConversionClass(), text, new HashSet<>());
            }
            return String.format("%s_raw_%08x", name, checksum(text.toString()));
        }
        String stored = name;
        for (DataType part : type.getChildren()) {
            stored = storedName(stored, part);
        }
        return stored;
    }

    private static Refusal changed(String className) {
        return new Refusal("a RAW value was not written by the present %s and its serializer; go back to the jar that wrote it, "
                + "or start the job without this state", className);
    }

    @SuppressWarnings("unchecked")
    static TypeSerializer<Object> serializerOf(LogicalType logical) {
        return (TypeSerializer<Object>) (logical instanceof RawType<?> raw
                ? raw.getTypeSerializer().duplicate()
                : Fields.<TypeInformation<?>>get(logical, "typeInfo").createSerializer(new SerializerConfigImpl()));
    }

    /** The snapshot of Kryo does not describe the classes, and that of any other serializer is meant to. */
    private static int markOf(LogicalType logical) {
        TypeSerializer<Object> serializer = serializerOf(logical);
        TypeSerializerSnapshot<Object> snapshot = serializer.snapshotConfiguration();
        StringBuilder text = new StringBuilder(serializer.getClass().getName()).append(snapshot.getCurrentVersion());
        DataOutputSerializer written = new DataOutputSerializer(64);
        if (serializer instanceof KryoSerializer) {
            describe(logical.getDefaultConversion(), text.append(KryoDefaults.FORMAT), new HashSet<>());
        } else {
            try {
                snapshot.writeSnapshot(written);
            } catch (IOException e) {
                throw new UncheckedIOException("the snapshot of " + serializer.getClass().getName() + " cannot be written", e);
            }
        }
        return checksum(text + Arrays.toString(written.getCopyOfBuffer()));
    }

    private static int checksum(String text) {
        CRC32 sum = new CRC32();
        sum.update(text.getBytes(UTF_8));
        return (int) sum.getValue();
    }

    /** Appends the class and its fields. Those of the JDK are left out, so that a new JDK loses no state. */
    private static void describe(Class<?> javaClass, StringBuilder text, Set<Class<?>> seen) {
        text.append(' ').append(javaClass.getName());
        if (javaClass.isArray()) {
            describe(javaClass.getComponentType(), text, seen);
        } else if (!javaClass.getModule().isNamed() && !javaClass.isEnum() && !javaClass.isInterface() && seen.add(javaClass)) {
            for (Field field : Arrays.stream(javaClass.getDeclaredFields()).sorted(Comparator.comparing(Field::getName)).toList()) {
                if ((field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) == 0 && !field.isSynthetic()) {
                    describe(field.getType(), text.append(field.getName()).append(field.getGenericType().getTypeName()), seen);
                }
            }
            describe(javaClass.getSuperclass(), text, seen);
        }
    }

    /** Enums are written by name, so that their constants may be added to and reordered. */
    private static void markObjects(Kryo kryo, Class<?> top) {
        KryoDefaults.install(kryo);
        if (top.isEnum()) {
            kryo.register(top, kryo.getDefaultSerializer(top));
        }
    }

    /** It uses raw types, since the signatures of Kryo 2 and Kryo 5 differ in their type arguments. */
    @SuppressWarnings({"rawtypes", "unchecked"})
    static final class MarkedFields extends FieldSerializer {
        private final int mark;

        MarkedFields(Kryo kryo, Class<?> type) {
            super(kryo, type);
            mark = checksum(Arrays.stream(getFields()).map(CachedField::getField)
                    .map(field -> field.getName() + " " + field.getGenericType().getTypeName()).toList().toString());
        }

        @Override
        public void write(Kryo kryo, Output output, Object object) {
            output.writeInt(mark);
            super.write(kryo, output, object);
        }

        @Override
        public Object read(Kryo kryo, Input input, Class type) {
            if (input.readInt() != mark) {
                throw changed(type.getName());
            }
            return super.read(kryo, input, type);
        }
    }
}
