package weir.host;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.math.BigDecimal;
import java.math.BigInteger;
import java.math.RoundingMode;
import java.util.Arrays;
import java.util.function.Function;
import org.apache.flink.api.common.typeutils.TypeSerializer;
import org.apache.flink.core.memory.DataOutputSerializer;
import org.apache.flink.table.data.DecimalData;
import org.apache.flink.table.data.RawValueData;
import org.apache.flink.table.data.StringData;
import org.apache.flink.table.types.DataType;
import org.apache.flink.table.types.logical.LogicalType;
import org.apache.flink.table.types.logical.LogicalTypeRoot;
import weir.host.RawFormat;

/**
 * Converts between the bytes of an item (common/data/nested.h) and the Java class that a function
 * has chosen for the type, which Flink calls the conversion class. A codec belongs to one thread.
 */
record Codec(SqlType type, Class<?> javaClass, Reader reader, Writer writer) {
    interface Reader {
        Object read(byte[] data, int at, int length);
    }

    interface Writer {
        /** Appends a value that is not null. If it counts as NULL, this appends nothing and returns false. */
        boolean write(Object value, Out out);
    }

    /** Appends any value, and returns false if it is NULL. */
    boolean write(Object value, Out out) {
        return value != null && writer.write(value, out);
    }

    Object read(byte[] item) {
        return item == null ? readNull() : reader.read(item, 0, item.length);
    }

    /** What NULL is in Java. */
    Object readNull() {
        if (javaClass.isPrimitive()) {
            throw new Refusal("it got NULL where its class has the primitive type %s, which cannot hold NULL", javaClass);
        }
        return null;
    }

    static Codec of(DataType dataType) {
        LogicalType logical = dataType.getLogicalType();
        SqlType type = SqlType.of(logical);
        Class<?> as = dataType.getConversionClass();
        return switch (type.id()) {
            case SqlType.NULL -> new Codec(type, as, (data, at, length) -> null, (value, out) -> false);
            case SqlType.BOOLEAN -> new Codec(type, as, (data, at, length) -> data[at] != 0,
                    (value, out) -> done(out.flag((Boolean) value)));
            case SqlType.TINYINT -> new Codec(type, as, (data, at, length) -> data[at],
                    (value, out) -> done(out.u8((Byte) value)));
            case SqlType.SMALLINT -> new Codec(type, as, (data, at, length) -> In.i16(data, at),
                    (value, out) -> done(out.i16((Short) value)));
            case SqlType.INT -> ints(type, as);
            case SqlType.BIGINT -> new Codec(type, as, (data, at, length) -> In.i64(data, at),
                    (value, out) -> done(out.i64((Long) value)));
            case SqlType.FLOAT -> new Codec(type, as, (data, at, length) -> Float.intBitsToFloat(In.i32(data, at)),
                    (value, out) -> done(out.i32(Float.floatToRawIntBits((Float) value))));
            case SqlType.DOUBLE -> new Codec(type, as, (data, at, length) -> Double.longBitsToDouble(In.i64(data, at)),
                    (value, out) -> done(out.i64(Double.doubleToRawLongBits((Double) value))));
            case SqlType.DECIMAL -> decimals(type, as);
            case SqlType.VARCHAR -> strings(type, as);
            case SqlType.VARBINARY -> logical.is(LogicalTypeRoot.RAW) ? raw(type, as, logical) : bytes(type);
            case SqlType.ROW, SqlType.ARRAY, SqlType.MAP, SqlType.MULTISET -> NestedCodecs.of(type, dataType);
            default -> TimeCodecs.of(type, as, logical);
        };
    }

    /** Lets a writer that always has a value be one expression. */
    static boolean done(Out written) {
        return true;
    }

    /** A codec for another class, whose values are converted to and from those of this codec. */
    @SuppressWarnings("unchecked")
    <A, B> Codec convert(Class<?> other, Function<A, B> toOther, Function<B, A> fromOther) {
        return new Codec(type, other, (data, at, length) -> toOther.apply((A) reader.read(data, at, length)),
                (value, out) -> writer.write(fromOther.apply((B) value), out));
    }

    static Codec ints(SqlType type, Class<?> as) {
        return new Codec(type, as, (data, at, length) -> In.i32(data, at), (value, out) -> done(out.i32((Integer) value)));
    }

    private static Codec bytes(SqlType type) {
        return new Codec(type, byte[].class, (data, at, length) -> Arrays.copyOfRange(data, at, at + length),
                (value, out) -> done(out.raw((byte[]) value)));
    }

    private static Codec raw(SqlType type, Class<?> as, LogicalType logical) {
        RawFormat format = new RawFormat(logical);
        Codec objects = new Codec(type, as, format::read, (value, out) -> {
            DataOutputSerializer written = format.write(value);
            return done(out.raw(written.getSharedBuffer(), 0, written.length()));
        });
        if (!RawValueData.class.isAssignableFrom(as)) {
            return objects;
        }
        TypeSerializer<Object> plain = RawFormat.serializerOf(logical);
        return objects.<Object, RawValueData<Object>>convert(as, RawValueData::fromObject, value -> value.toObject(plain));
    }

    private static Codec strings(SqlType type, Class<?> as) {
        if (as == byte[].class) {
            return bytes(type);
        }
        if (StringData.class.isAssignableFrom(as)) {
            return bytes(type).<byte[], StringData>convert(as, StringData::fromBytes, StringData::toBytes);
        }
        return new Codec(type, as, (data, at, length) -> new String(data, at, length, UTF_8),
                (value, out) -> done(out.raw(((String) value).getBytes(UTF_8))));
    }

    private static Codec decimals(SqlType type, Class<?> as) {
        Codec codec = new Codec(type, as, (data, at, length) -> readDecimal(data, at, type.scale()),
                (value, out) -> writeDecimal((BigDecimal) value, type, out));
        if (as != DecimalData.class) {
            return codec;
        }
        return codec.<BigDecimal, DecimalData>convert(as,
                value -> DecimalData.fromBigDecimal(value, type.precision(), type.scale()), DecimalData::toBigDecimal);
    }

    private static BigDecimal readDecimal(byte[] data, int at, int scale) {
        long low = In.i64(data, at);
        if (In.i64(data, at + 8) == low >> 63) {
            return BigDecimal.valueOf(low, scale);
        }
        byte[] bigEndian = new byte[16];
        for (int i = 0; i < 16; i++) {
            bigEndian[i] = data[at + 15 - i];
        }
        return new BigDecimal(new BigInteger(bigEndian), scale);
    }

    /** As in Flink, a number is rounded to the type's scale, and is NULL if it then has too many digits. */
    private static boolean writeDecimal(BigDecimal value, SqlType type, Out out) {
        BigDecimal rounded = value.setScale(type.scale(), RoundingMode.HALF_UP);
        if (rounded.precision() > type.precision()) {
            return false;
        }
        BigInteger unscaled = rounded.unscaledValue();
        long low = unscaled.longValue();
        return done(out.i64(low).i64(unscaled.bitLength() < 64 ? low >> 63 : unscaled.shiftRight(64).longValue()));
    }
}
