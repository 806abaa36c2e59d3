package weir.flink.table;

import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.flink.table.data.ArrayData;
import org.apache.flink.table.data.MapData;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.data.TimestampData;
import org.apache.flink.table.data.binary.BinaryRawValueData;
import org.apache.flink.table.types.logical.IntType;
import org.apache.flink.table.types.logical.LogicalType;
import org.apache.flink.table.types.logical.utils.LogicalTypeChecks;
import org.apache.flink.table.utils.DateTimeUtils;
import org.apache.flink.table.utils.print.PrintStyle;
import org.apache.flink.table.utils.print.RowDataToStringConverter;

/** Formats the cells of TableResult.print() as Flink's planner does. */
record RowStrings(LogicalType rowType, ZoneId zone) implements RowDataToStringConverter {
    @Override
    public String[] convert(RowData row) {
        return fields(row, rowType, PrintStyle.NULL_VALUE).toArray(new String[0]);
    }

    private List<String> fields(RowData row, LogicalType type, String forNull) {
        List<LogicalType> types = type.getChildren();
        return IntStream.range(0, types.size())
                .mapToObj(i -> row.isNullAt(i) ? forNull : format(Values.field(row, i, types.get(i)), types.get(i))).toList();
    }

    private List<String> elements(ArrayData array, LogicalType type) {
        return Values.elements(array, type).stream().map(element -> element == null ? "NULL" : format(element, type)).toList();
    }

    private String entries(MapData map, LogicalType keyType, LogicalType valueType) {
        List<String> keys = elements(map.keyArray(), keyType);
        List<String> values = elements(map.valueArray(), valueType);
        return IntStream.range(0, keys.size()).mapToObj(i -> keys.get(i) + "=" + values.get(i)).collect(Collectors.joining(", ", "{", "}"));
    }

    private String structured(RowData row, LogicalType type) {
        List<String> names = LogicalTypeChecks.getFieldNames(type);
        List<String> values = fields(row, type, "NULL");
        return IntStream.range(0, names.size()).mapToObj(i -> names.get(i) + "=" + values.get(i)).collect(Collectors.joining(", ", "(", ")"));
    }

    private String format(Object value, LogicalType type) {
        return switch (type.getTypeRoot()) {
            case BOOLEAN -> value.toString().toUpperCase(Locale.ROOT);
            case BINARY, VARBINARY -> "x'" + HexFormat.of().formatHex((byte[]) value) + "'";
            case DATE -> LocalDate.ofEpochDay((Integer) value).toString();
            case TIME_WITHOUT_TIME_ZONE -> Values.time((Integer) value, LogicalTypeChecks.getPrecision(type));
            case TIMESTAMP_WITHOUT_TIME_ZONE -> Values.timestamp(((TimestampData) value).toLocalDateTime(), LogicalTypeChecks.getPrecision(type));
            case TIMESTAMP_WITH_LOCAL_TIME_ZONE ->
                    Values.timestamp(LocalDateTime.ofInstant(((TimestampData) value).toInstant(), zone), LogicalTypeChecks.getPrecision(type));
            case INTERVAL_YEAR_MONTH -> DateTimeUtils.formatIntervalYearMonth((Integer) value);
            case INTERVAL_DAY_TIME -> DateTimeUtils.formatIntervalDayTime((Long) value);
            case ARRAY -> "[" + String.join(", ", elements((ArrayData) value, type.getChildren().get(0))) + "]";
            case MAP -> entries((MapData) value, type.getChildren().get(0), type.getChildren().get(1));
            case MULTISET -> entries((MapData) value, type.getChildren().get(0), new IntType());
            case ROW -> "(" + String.join(", ", fields((RowData) value, type, "NULL")) + ")";
            case STRUCTURED_TYPE -> structured((RowData) value, type);
            case RAW -> String.valueOf(((BinaryRawValueData<?>) value).getJavaObject());
            default -> value.toString();
        };
    }
}
