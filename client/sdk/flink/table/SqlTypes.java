package weir.flink.table;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.flink.table.api.DataTypes;
import org.apache.flink.table.catalog.Column;
import org.apache.flink.table.catalog.ResolvedSchema;
import org.apache.flink.table.catalog.UniqueConstraint;
import org.apache.flink.table.catalog.WatermarkSpec;
import org.apache.flink.table.types.DataType;
import org.apache.flink.table.types.logical.LocalZonedTimestampType;
import org.apache.flink.table.types.logical.LogicalType;
import org.apache.flink.table.types.logical.TimestampKind;
import org.apache.flink.table.types.logical.TimestampType;
import org.apache.flink.table.types.logical.utils.LogicalTypeChecks;
import org.apache.flink.table.types.logical.utils.LogicalTypeParser;
import org.apache.flink.table.types.utils.DataTypeUtils;
import weir.flink.Json;

/** Translates between Flink's logical types and the types of Weir's SQL. */
final class SqlTypes {
    private static final String ROWTIME = " *ROWTIME*";
    private static final String PROCTIME = " *PROCTIME*";

    private SqlTypes() {}

    /** The type of a column's declaration. */
    static String declared(LogicalType type) {
        return write(type, true) + (type.isNullable() ? "" : " NOT NULL");
    }

    /** The type of a CAST that the program has asked for. */
    static String exact(LogicalType type) {
        return write(type, true);
    }

    /** The type for a CAST that must not pad or cut strings. */
    static String loose(LogicalType type) {
        return write(type, false);
    }

    private static String write(LogicalType type, boolean keepsLengths) {
        List<String> children = type.getChildren().stream().map(child -> write(child, keepsLengths)).toList();
        return switch (type.getTypeRoot()) {
            case CHAR, VARCHAR -> keepsLengths && LogicalTypeChecks.getLength(type) > 0 ? type.copy(true).asSummaryString() : "STRING";
            case BINARY, VARBINARY -> keepsLengths && LogicalTypeChecks.getLength(type) > 0 ? type.copy(true).asSummaryString() : "BYTES";
            case ARRAY, MULTISET, MAP -> type.getTypeRoot() + "<" + String.join(", ", children) + ">";
            case ROW, STRUCTURED_TYPE -> IntStream.range(0, children.size())
                    .mapToObj(i -> Names.quote(LogicalTypeChecks.getFieldNames(type).get(i)) + " " + children.get(i))
                    .collect(Collectors.joining(", ", "ROW<", ">"));
            case RAW -> JavaTypes.ofRaw(type);
            case INTERVAL_DAY_TIME -> "INTERVAL DAY TO SECOND";
            case INTERVAL_YEAR_MONTH -> "INTERVAL YEAR TO MONTH";
            default -> type.copy(true).asSerializableString();
        };
    }

    /** Reads the rows of DESCRIBE. */
    @SuppressWarnings("deprecation") // Flink 1.20 has only this constructor of a schema
    static ResolvedSchema readSchema(List<Json> rows, ClassLoader loader) {
        List<Column> columns = new ArrayList<>();
        List<WatermarkSpec> watermarks = new ArrayList<>();
        List<String> key = new ArrayList<>();
        for (Json row : rows) {
            String name = row.get("name").text();
            DataType type = DataTypes.of(read(row.get("type").text(), loader).copy(row.get("null").text().equals("TRUE")));
            columns.add(Column.physical(name, JavaTypes.restore(type)));
            if (!row.get("watermark").isNull()) {
                watermarks.add(WatermarkSpec.of(name, new SqlExpression(row.get("watermark").text(), DataTypeUtils.removeTimeAttribute(type))));
            }
            if (!row.get("key").isNull()) {
                key.add(name);
            }
        }
        return new ResolvedSchema(columns, watermarks, key.isEmpty() ? null : UniqueConstraint.primaryKey("PK_" + String.join("_", key), key));
    }

    private static LogicalType read(String text, ClassLoader loader) {
        TimestampKind kind = text.endsWith(ROWTIME) ? TimestampKind.ROWTIME : text.endsWith(PROCTIME) ? TimestampKind.PROCTIME : null;
        LogicalType type = LogicalTypeParser.parse(kind != null ? text.substring(0, text.lastIndexOf(' ')) : text, loader);
        if (kind != null && type instanceof TimestampType plain) {
            return new TimestampType(true, kind, plain.getPrecision());
        }
        return kind != null && type instanceof LocalZonedTimestampType zoned ? new LocalZonedTimestampType(true, kind, zoned.getPrecision()) : type;
    }
}
