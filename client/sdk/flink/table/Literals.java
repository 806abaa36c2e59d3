package weir.flink.table;

import java.time.Duration;
import java.time.LocalDate;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.IntStream;
import org.apache.flink.table.data.ArrayData;
import org.apache.flink.table.data.MapData;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.data.TimestampData;
import org.apache.flink.table.data.conversion.DataStructureConverter;
import org.apache.flink.table.data.conversion.DataStructureConverters;
import org.apache.flink.table.expressions.ValueLiteralExpression;
import org.apache.flink.table.types.DataType;
import org.apache.flink.table.types.logical.LocalZonedTimestampType;
import org.apache.flink.table.types.logical.LogicalType;
import org.apache.flink.table.types.logical.LogicalTypeRoot;
import org.apache.flink.table.types.logical.utils.LogicalTypeChecks;
import weir.flink.Session;

/** Writes values as SQL expressions of exactly their type. */
final class Literals {
    private Literals() {}

    static String of(ValueLiteralExpression literal) {
        DataType type = literal.getOutputDataType();
        LogicalType logical = type.getLogicalType();
        if (literal.isNull()) {
            return of(null, logical);
        }
        Class<?> external = logical.getDefaultConversion();
        Optional<?> value = literal.getValueAs(external);
        DataType bridged = value.isPresent() ? type.bridgedTo(external) : type;
        DataStructureConverter<Object, Object> converter = DataStructureConverters.getConverter(bridged);
        converter.open(Thread.currentThread().getContextClassLoader());
        return of(converter.toInternal(value.isPresent() ? value.get() : literal.getValueAs(Object.class).orElseThrow()), logical);
    }

    static List<String> ofFields(RowData row, List<LogicalType> types) {
        return IntStream.range(0, types.size()).mapToObj(i -> of(Values.field(row, i, types.get(i)), types.get(i))).toList();
    }

    /** The value is in Flink's internal format. */
    private static String of(Object value, LogicalType type) {
        if (value == null) {
            return type.is(LogicalTypeRoot.NULL) ? "NULL" : cast("NULL", type);
        }
        return switch (type.getTypeRoot()) {
            case CHAR, VARCHAR -> string(value.toString());
            case BOOLEAN -> value.toString().toUpperCase(Locale.ROOT);
            case INTEGER -> (Integer) value < 0 ? cast(value.toString(), type) : value.toString();
            case TINYINT, SMALLINT, BIGINT, DECIMAL -> cast(value.toString(), type);
            case FLOAT, DOUBLE -> cast(Session.literal(value.toString()), type);
            case BINARY, VARBINARY -> "X'" + HexFormat.of().formatHex((byte[]) value) + "'";
            case DATE -> "DATE '" + LocalDate.ofEpochDay((Integer) value) + "'";
            case TIME_WITHOUT_TIME_ZONE -> "TIME '" + Values.time((Integer) value, precisionOf(type)) + "'";
            case TIMESTAMP_WITHOUT_TIME_ZONE -> "TIMESTAMP '" + Values.timestamp(((TimestampData) value).toLocalDateTime(), precisionOf(type)) + "'";
            case TIMESTAMP_WITH_LOCAL_TIME_ZONE -> instant((TimestampData) value, type);
            case INTERVAL_YEAR_MONTH -> "INTERVAL '" + value + "' MONTH";
            case INTERVAL_DAY_TIME -> interval((Long) value);
            case ARRAY -> constructed("ARRAY", elements((ArrayData) value, type.getChildren().get(0)), type);
            case MAP -> constructed("MAP", entries((MapData) value, type), type);
            case ROW, STRUCTURED_TYPE -> cast("ROW(" + String.join(", ", ofFields((RowData) value, type.getChildren())) + ")", type);
            default -> throw Errors.unsupported("a literal of the type " + type, "compute the value in a function");
        };
    }

    static String cast(String expression, LogicalType type) {
        return "CAST(" + expression + " AS " + SqlTypes.loose(type) + ")";
    }

    /** A variable's reference is split, so that --var leaves the program's data alone. */
    private static String string(String text) {
        String literal = Session.literal(text);
        return text.contains("${") ? "(" + literal.replace("${", "$' || '{") + ")" : literal;
    }

    /** Java's times have nine digits, of which the last three are usually zero. */
    private static int precisionOf(LogicalType type) {
        return Math.min(LogicalTypeChecks.getPrecision(type), Values.PRECISION_MAX);
    }

    private static String instant(TimestampData value, LogicalType type) {
        if (value.getNanoOfMillisecond() != 0) {
            throw Errors.unsupported("an instant literal with fractions of a millisecond", "truncate " + value.toInstant());
        }
        return cast("TO_TIMESTAMP_LTZ(" + value.getMillisecond() + ", 3)", new LocalZonedTimestampType(precisionOf(type)));
    }

    private static String interval(long millis) {
        Duration length = Duration.ofMillis(millis).abs();
        return String.format(Locale.ROOT, "INTERVAL '%s%d %02d:%02d:%02d.%03d' DAY(6) TO SECOND(3)", millis < 0 ? "-" : "", length.toDays(),
                length.toHoursPart(), length.toMinutesPart(), length.toSecondsPart(), length.toMillisPart());
    }

    private static List<String> elements(ArrayData array, LogicalType type) {
        return Values.elements(array, type).stream().map(element -> of(element, type)).toList();
    }

    private static List<String> entries(MapData map, LogicalType type) {
        List<String> keys = elements(map.keyArray(), type.getChildren().get(0));
        List<String> values = elements(map.valueArray(), type.getChildren().get(1));
        return IntStream.range(0, keys.size()).mapToObj(i -> keys.get(i) + ", " + values.get(i)).toList();
    }

    /** SQL has no constructor without elements. */
    private static String constructed(String constructor, List<String> parts, LogicalType type) {
        if (!parts.isEmpty()) {
            return constructor + "[" + String.join(", ", parts) + "]";
        }
        List<String> empty = type.getChildren().stream().map(child -> "ARRAY_SLICE(ARRAY[" + cast("NULL", child) + "], 2, 1)").toList();
        return type.is(LogicalTypeRoot.ARRAY) ? empty.get(0) : "MAP_FROM_ARRAYS(" + String.join(", ", empty) + ")";
    }
}
