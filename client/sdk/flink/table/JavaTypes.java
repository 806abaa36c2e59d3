package weir.flink.table;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.flink.table.api.DataTypes;
import org.apache.flink.table.types.DataType;
import org.apache.flink.table.types.logical.LogicalType;
import org.apache.flink.table.types.logical.LogicalTypeRoot;
import org.apache.flink.table.types.utils.DataTypeUtils;
import weir.plan.RecordType;

/**
 * Recognizes the Java types of a DataStream's fields in the results of queries. To Weir a POJO is a ROW,
 * and a RAW value is binary. Each RAW type gets a maximal length of its own, which no value can reach.
 */
final class JavaTypes {
    private static final int RAW_LENGTH_MIN = 1 << 30;

    /** By their type in SQL. */
    private static final Map<String, DataType> KNOWN = new ConcurrentHashMap<>();

    private JavaTypes() {}

    /** The length depends only on the class, since it may be a part of a state's type. */
    static String ofRaw(LogicalType raw) {
        String text = "VARBINARY(" + (RAW_LENGTH_MIN + (raw.getDefaultConversion().getName().hashCode() >>> 3)) + ")";
        KNOWN.putIfAbsent(text, DataTypes.of(raw));
        return text;
    }

    static void remember(DataType type) {
        if (type.getLogicalType().is(LogicalTypeRoot.STRUCTURED_TYPE)) {
            KNOWN.putIfAbsent(keyOf(type.getLogicalType()), type);
        }
        type.getChildren().forEach(JavaTypes::remember);
    }

    private static String keyOf(LogicalType row) {
        return SqlTypes.loose(RecordType.withKeptDigits(row));
    }

    /** The type as Flink would have it. */
    static DataType restore(DataType described) {
        return KNOWN.isEmpty() ? described : DataTypeUtils.transform(described, part -> {
            LogicalType type = part.getLogicalType();
            DataType known = type.is(LogicalTypeRoot.VARBINARY) ? KNOWN.get(SqlTypes.exact(type))
                    : type.is(LogicalTypeRoot.ROW) ? KNOWN.get(keyOf(type)) : null;
            return known == null ? part : type.isNullable() ? known.nullable() : known.notNull();
        });
    }
}
