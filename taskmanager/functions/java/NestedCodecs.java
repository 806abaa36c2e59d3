package weir.host;

import java.lang.reflect.Array;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.flink.table.api.DataTypes;
import org.apache.flink.table.data.ArrayData;
import org.apache.flink.table.data.GenericArrayData;
import org.apache.flink.table.data.GenericMapData;
import org.apache.flink.table.data.MapData;
import org.apache.flink.table.types.DataType;
import org.apache.flink.table.types.logical.LogicalType;
import org.apache.flink.table.types.logical.utils.LogicalTypeUtils;

/** The codecs of ROW, ARRAY, MAP and MULTISET. Such a value is a list of items (common/data/nested.h). */
final class NestedCodecs {
    private static final int NULL_BIT = 1 << 31;

    private NestedCodecs() {}

    static Codec of(SqlType type, DataType dataType) {
        Class<?> as = dataType.getConversionClass();
        if (SqlType.isView(dataType.getLogicalType())) {
            Struct view = Struct.of(dataType);
            return view.fields[0].<Object, Object>convert(as, content -> view.make(new Object[] {content}), value -> view.split(value)[0]);
        }
        if (type.id() == SqlType.ROW) {
            Struct struct = Struct.of(dataType);
            return items(type, struct.fields).<Object[], Object>convert(as, struct::make, struct::split);
        }
        List<DataType> parts = new ArrayList<>(dataType.getChildren());
        if (type.id() == SqlType.MULTISET) {
            parts.add(DataTypes.INT());
        }
        boolean isInternal = ArrayData.class.isAssignableFrom(as) || MapData.class.isAssignableFrom(as);
        Codec items = items(type, parts.stream().map(part -> Codec.of(isInternal ? internal(part) : part)).toArray(Codec[]::new));
        return type.id() == SqlType.ARRAY ? arrays(items, as, parts.get(0).getLogicalType()) : maps(items, as, parts);
    }

    /** The type with the class that it has inside of a RowData, an ArrayData or a MapData. */
    static DataType internal(DataType type) {
        return type.bridgedTo(LogicalTypeUtils.toInternalConversionClass(type.getLogicalType()));
    }

    /** A codec of Object[], whose elements use the given codecs in turn. */
    static Codec items(SqlType type, Codec[] codecs) {
        return new Codec(type, Object[].class, (data, at, length) -> readItems(codecs, data, at, length),
                (value, out) -> writeItems(codecs, (Object[]) value, out));
    }

    private static Object[] readItems(Codec[] codecs, byte[] data, int at, int length) {
        int table = length == 0 ? 0 : In.i32(data, at + length - 4) & ~NULL_BIT;
        Object[] values = new Object[(length - table) / 4];
        int start = 0;
        for (int i = 0; i < values.length; i++) {
            int end = In.i32(data, at + table + 4 * i);
            Codec codec = codecs[i % codecs.length];
            values[i] = end < 0 ? codec.readNull() : codec.reader().read(data, at + start, end - start);
            start = end & ~NULL_BIT;
        }
        return values;
    }

    private static boolean writeItems(Codec[] codecs, Object[] values, Out out) {
        int start = out.size;
        int[] ends = new int[values.length];
        for (int i = 0; i < values.length; i++) {
            boolean hasValue = codecs[i % codecs.length].write(values[i], out);
            ends[i] = out.size - start | (hasValue ? 0 : NULL_BIT);
        }
        for (int end : ends) {
            out.i32(end);
        }
        return true;
    }

    private static Codec arrays(Codec items, Class<?> as, LogicalType element) {
        if (ArrayData.class.isAssignableFrom(as)) {
            ArrayData.ElementGetter getter = ArrayData.createElementGetter(element.copy(true));
            Class<?> elementClass = LogicalTypeUtils.toInternalConversionClass(element);
            return items.<Object[], ArrayData>convert(as, values -> new GenericArrayData((Object[]) toArray(values, elementClass)), array -> {
                Object[] values = new Object[array.size()];
                Arrays.setAll(values, i -> getter.getElementOrNull(array, i));
                return values;
            });
        }
        if (!as.isArray()) {
            return items.<Object[], List<?>>convert(as, values -> new ArrayList<>(Arrays.asList(values)), List::toArray);
        }
        return items.<Object[], Object>convert(as, values -> toArray(values, as.getComponentType()), NestedCodecs::fromArray);
    }

    private static Object toArray(Object[] values, Class<?> elementClass) {
        Object array = Array.newInstance(elementClass, values.length);
        if (array instanceof Object[] objects) {
            System.arraycopy(values, 0, objects, 0, values.length);
            return objects;
        }
        for (int i = 0; i < values.length; i++) {
            if (values[i] == null) {
                throw new Refusal("it got an ARRAY with a NULL for a %s[], which cannot hold NULL", elementClass);
            }
            Array.set(array, i, values[i]);
        }
        return array;
    }

    private static Object[] fromArray(Object array) {
        if (array instanceof Object[] objects) {
            return objects;
        }
        Object[] values = new Object[Array.getLength(array)];
        Arrays.setAll(values, i -> Array.get(array, i));
        return values;
    }

    private static Codec maps(Codec items, Class<?> as, List<DataType> parts) {
        if (!MapData.class.isAssignableFrom(as)) {
            return items.<Object[], Map<?, ?>>convert(as, NestedCodecs::toMap, NestedCodecs::fromMap);
        }
        ArrayData.ElementGetter keyGetter = ArrayData.createElementGetter(parts.get(0).getLogicalType().copy(true));
        ArrayData.ElementGetter valueGetter = ArrayData.createElementGetter(parts.get(1).getLogicalType().copy(true));
        return items.<Object[], MapData>convert(as, values -> new GenericMapData(toMap(values)), map -> {
            ArrayData keys = map.keyArray();
            ArrayData values = map.valueArray();
            Object[] both = new Object[2 * map.size()];
            Arrays.setAll(both, i -> i % 2 == 0 ? keyGetter.getElementOrNull(keys, i / 2) : valueGetter.getElementOrNull(values, i / 2));
            return both;
        });
    }

    private static Map<?, ?> toMap(Object[] keysAndValues) {
        Map<Object, Object> map = new HashMap<>();
        for (int i = 0; i < keysAndValues.length; i += 2) {
            map.put(keysAndValues[i], keysAndValues[i + 1]);
        }
        return map;
    }

    private static Object[] fromMap(Map<?, ?> map) {
        Object[] keysAndValues = new Object[2 * map.size()];
        int i = 0;
        for (Map.Entry<?, ?> entry : map.entrySet()) {
            keysAndValues[i++] = entry.getKey();
            keysAndValues[i++] = entry.getValue();
        }
        return keysAndValues;
    }
}
