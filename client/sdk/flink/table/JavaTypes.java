package weir.flink.table;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.flink.table.api.DataTypes;
import org.apache.flink.table.types.DataType;
import org.apache.flink.table.types.logical.LogicalType;
import org.apache.flink.table.types.logical.LogicalTypeRoot;
import org.apache.flink.table.types.utils.DataTypeUtils;
import weir.flink.Session;
import weir.host.RawFormat;
import weir.plan.RecordType;

/**
 * Recognizes the Java types of a DataStream's fields in the results of queries. To Weir a POJO is a ROW,
 * and a RAW value is binary. Each RAW type gets a maximal length of its own, which no value can reach.
 */
final class JavaTypes {
    /** By their type in SQL. */
    private static final Map<String, DataType> KNOWN = new ConcurrentHashMap<>();
    /** For a ROW type that several POJOs have, one whose class is not the known one. */
    private static final Map<String, Class<?>> AMBIGUOUS = new ConcurrentHashMap<>();

    private JavaTypes() {}

    static String ofRaw(LogicalType raw) {
        String text = "VARBINARY(" + RawFormat.lengthOf(raw) + ")";
        Class<?> known = KNOWN.computeIfAbsent(text, key -> DataTypes.of(raw)).getConversionClass();
        if (known != raw.getDefaultConversion()) {
            throw Errors.unsupported("a program with RAW fields of both " + known.getName() + " and " + raw.getDefaultConversion().getName(),
                    "rename one of these classes, whose names have the same hash");
        }
        return text;
    }

    static void remember(DataType type) {
        if (type.getLogicalType().is(LogicalTypeRoot.STRUCTURED_TYPE)) {
            String key = keyOf(type.getLogicalType());
            if (KNOWN.computeIfAbsent(key, absent -> type).getConversionClass() != type.getConversionClass()) {
                AMBIGUOUS.putIfAbsent(key, type.getConversionClass());
            }
        }
        type.getChildren().forEach(JavaTypes::remember);
    }

    private static String keyOf(LogicalType row) {
        return SqlTypes.loose(RecordType.withKeptDigits(row));
    }

    private static DataType findPojo(String key) {
        if (!AMBIGUOUS.containsKey(key)) {
            return KNOWN.get(key);
        }
        Session.get().notice(KNOWN.get(key).getConversionClass().getName() + " and " + AMBIGUOUS.get(key).getName()
                + " have the same fields, so a query returns a Row for either; pass a class or data type to toDataStream");
        return null;
    }

    /** The type as Flink would have it. */
    static DataType restore(DataType described) {
        return KNOWN.isEmpty() ? described : DataTypeUtils.transform(described, part -> {
            LogicalType type = part.getLogicalType();
            DataType known = type.is(LogicalTypeRoot.VARBINARY) ? KNOWN.get(SqlTypes.exact(type))
                    : type.is(LogicalTypeRoot.ROW) ? findPojo(keyOf(type)) : null;
            return known == null ? part : type.isNullable() ? known.nullable() : known.notNull();
        });
    }
}
