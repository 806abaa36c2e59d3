package weir.flink.table;

import java.lang.reflect.Array;
import java.math.BigDecimal;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.Base64;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.flink.table.catalog.ResolvedSchema;
import org.apache.flink.table.data.DecimalData;
import org.apache.flink.table.data.GenericArrayData;
import org.apache.flink.table.data.GenericMapData;
import org.apache.flink.table.data.GenericRowData;
import org.apache.flink.table.data.MapData;
import org.apache.flink.table.data.RawValueData;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.data.StringData;
import org.apache.flink.table.data.TimestampData;
import org.apache.flink.table.types.logical.IntType;
import org.apache.flink.table.types.logical.LogicalType;
import org.apache.flink.table.types.logical.LogicalTypeFamily;
import org.apache.flink.table.types.logical.LogicalTypeRoot;
import org.apache.flink.table.types.logical.utils.LogicalTypeChecks;
import org.apache.flink.table.types.logical.utils.LogicalTypeUtils;
import org.apache.flink.types.RowKind;
import weir.flink.Json;
import weir.host.RawFormat;

/** Converts the JSON of a SELECT's rows into Flink's internal format. Fields are matched by position. */
final class JsonRows {
    private static final Map<String, RowKind> KINDS =
            Map.of("+I", RowKind.INSERT, "-U", RowKind.UPDATE_BEFORE, "+U", RowKind.UPDATE_AFTER, "-D", RowKind.DELETE);

    private final ZoneId zone;
    private final Map<LogicalType, RawFormat> rawFormats = new IdentityHashMap<>();

    JsonRows(ZoneId zone) {
        this.zone = zone;
    }

    /** Refuses the types whose values JSON does not carry completely. */
    static void check(LogicalType type) {
        boolean isMap = type.isAnyOf(LogicalTypeRoot.MAP, LogicalTypeRoot.MULTISET);
        if (isMap && !type.getChildren().get(0).getChildren().isEmpty()) {
            throw Errors.unsupported("collecting a map whose keys are of the type " + type.getChildren().get(0), "select its MAP_ENTRIES");
        }
        if (!type.isAnyOf(LogicalTypeFamily.PREDEFINED, LogicalTypeFamily.CONSTRUCTED, LogicalTypeFamily.USER_DEFINED)
                && !type.isAnyOf(LogicalTypeRoot.NULL, LogicalTypeRoot.RAW)) {
            throw Errors.unsupported("collecting a value of the type " + type, "convert it to another type in the query");
        }
        type.getChildren().forEach(JsonRows::check);
    }

    /**
     * Weir returns a column of instants as local times, which are ambiguous when clocks go back. Within an
     * array they stay in UTC. A query that may be sorted is left alone, since a subquery has no order.
     */
    String keepInstants(String query, ResolvedSchema schema) {
        List<String> items = schema.getColumns().stream().map(column -> {
            boolean isInstant = column.getDataType().getLogicalType().is(LogicalTypeRoot.TIMESTAMP_WITH_LOCAL_TIME_ZONE);
            return isInstant ? "ARRAY[" + Names.quote(column.getName()) + "]" : Names.quote(column.getName());
        }).toList();
        if (zone.getRules().isFixedOffset() || items.stream().noneMatch(item -> item.startsWith("ARRAY")) || Names.mentions(query, "ORDER")) {
            return query;
        }
        return "SELECT " + String.join(", ", items) + " FROM (" + query + "\n)";
    }

    RowData read(Json row, LogicalType type) {
        RowData data = row(SqlSession.cellsOf(row), type);
        data.setRowKind(KINDS.get(row.get("op").text()));
        return data;
    }

    private RowData row(List<Json> fields, LogicalType type) {
        List<LogicalType> types = type.getChildren();
        GenericRowData row = new GenericRowData(types.size());
        for (int i = 0; i < types.size(); i++) {
            row.setField(i, value(fields.get(i), types.get(i)));
        }
        return row;
    }

    private Object value(Json json, LogicalType type) {
        if (json.isNull()) {
            return null;
        }
        return switch (type.getTypeRoot()) {
            case ROW, STRUCTURED_TYPE -> row(List.copyOf(json.members().values()), type);
            case ARRAY -> array(json, type.getChildren().get(0));
            case MAP -> map(json, type.getChildren().get(0), type.getChildren().get(1));
            case MULTISET -> map(json, type.getChildren().get(0), new IntType());
            default -> scalar(json.items().isEmpty() ? json.text() : json.items().get(0).text(), type);
        };
    }

    private TimestampData instant(String text) {
        LocalDateTime time = LocalDateTime.parse(text.replace(' ', 'T').replace("Z", ""));
        if (text.endsWith("Z")) {
            return TimestampData.fromLocalDateTime(time);
        }
        if (zone.getRules().getValidOffsets(time).size() > 1) {
            throw Errors.unsupported("collecting " + text + ", which occurs twice in " + zone + ", from a query with ORDER BY",
                    "set table.local-time-zone to UTC");
        }
        return TimestampData.fromInstant(time.atZone(zone).toInstant());
    }

    /** Flink's converter may hand this very array to the program, so it needs the elements' class. */
    private GenericArrayData array(Json json, LogicalType type) {
        Object[] empty = (Object[]) Array.newInstance(LogicalTypeUtils.toInternalConversionClass(type), 0);
        return new GenericArrayData(json.items().stream().map(item -> value(item, type)).toList().toArray(empty));
    }

    /** JSON's keys are strings, so a NULL key cannot be told from the string "null". */
    private MapData map(Json json, LogicalType keyType, LogicalType valueType) {
        Map<Object, Object> entries = new LinkedHashMap<>();
        json.members().forEach((key, value) -> {
            boolean isNull = key.equalsIgnoreCase("null") && !keyType.is(LogicalTypeFamily.CHARACTER_STRING);
            entries.put(isNull ? null : scalar(key, keyType), value(value, valueType));
        });
        return new GenericMapData(entries);
    }

    private Object scalar(String text, LogicalType type) {
        return switch (type.getTypeRoot()) {
            case CHAR, VARCHAR -> StringData.fromString(text);
            case BOOLEAN -> Boolean.valueOf(text);
            case TINYINT -> Byte.valueOf(text);
            case SMALLINT -> Short.valueOf(text);
            case INTEGER, INTERVAL_YEAR_MONTH -> Integer.valueOf(text);
            case BIGINT, INTERVAL_DAY_TIME -> Long.valueOf(text);
            case FLOAT -> Float.valueOf(text);
            case DOUBLE -> Double.valueOf(text);
            case DECIMAL -> DecimalData.fromBigDecimal(new BigDecimal(text), LogicalTypeChecks.getPrecision(type), LogicalTypeChecks.getScale(type));
            case BINARY, VARBINARY -> Base64.getDecoder().decode(text);
            case RAW -> {
                byte[] bytes = Base64.getDecoder().decode(text);
                yield RawValueData.fromObject(rawFormats.computeIfAbsent(type, RawFormat::new).read(bytes, 0, bytes.length));
            }
            case DATE -> Integer.valueOf((int) LocalDate.parse(text).toEpochDay());
            case TIME_WITHOUT_TIME_ZONE -> Integer.valueOf((int) (LocalTime.parse(text).toNanoOfDay() / 1_000_000));
            case TIMESTAMP_WITHOUT_TIME_ZONE -> TimestampData.fromLocalDateTime(LocalDateTime.parse(text.replace(' ', 'T').replace("Z", "")));
            case TIMESTAMP_WITH_LOCAL_TIME_ZONE -> instant(text);
            default -> throw Errors.unsupported("collecting a value of the type " + type, "convert it to another type in the query");
        };
    }
}
