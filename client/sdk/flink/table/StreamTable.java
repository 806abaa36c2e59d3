package weir.flink.table;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.table.catalog.Column;
import org.apache.flink.table.catalog.DataTypeFactory;
import org.apache.flink.table.catalog.ResolvedSchema;
import org.apache.flink.table.catalog.WatermarkSpec;
import org.apache.flink.table.connector.ChangelogMode;
import org.apache.flink.table.expressions.ResolvedExpression;
import org.apache.flink.table.functions.BuiltInFunctionDefinitions;
import org.apache.flink.table.operations.DataStreamQueryOperation;
import org.apache.flink.table.operations.ExternalQueryOperation;
import org.apache.flink.table.operations.QueryOperation;
import org.apache.flink.table.types.DataType;
import org.apache.flink.table.types.logical.LegacyTypeInformationType;
import org.apache.flink.table.types.logical.LogicalType;
import org.apache.flink.table.types.logical.utils.LogicalTypeChecks;
import org.apache.flink.table.types.utils.DataTypeUtils;
import org.apache.flink.table.types.utils.TypeConversions;
import org.apache.flink.table.types.utils.TypeInfoDataTypeConverter;
import org.apache.flink.table.typeutils.TimeIndicatorTypeInfo;
import org.apache.flink.types.RowKind;
import weir.flink.Session;
import weir.plan.Plan;
import weir.plan.RecordType;

/** The table of fromDataStream or fromChangelogStream, as a query over the stream's elements. */
@SuppressWarnings("deprecation") // the conversions from before Flink 1.13
final class StreamTable {
    private static final String ELEMENT = "elements.`element`.";
    private static final String KIND = Names.HIDDEN + "kind";
    private static final String TIME = Names.HIDDEN + "time";
    private static final Pattern SOURCE_WATERMARK = Pattern.compile("(?i)\\s*`?SOURCE_WATERMARK`?\\s*\\(\\s*\\)\\s*");

    private final DataStream<?> stream;
    private final RecordType records;
    private final ResolvedSchema schema;
    private final ChangelogMode changes;
    /** The columns that come from the elements, and those that are computed from these, each with its SQL. */
    private final Map<String, String> stored = new LinkedHashMap<>();
    private final Map<String, String> computed = new HashMap<>();
    private boolean readsTimestamps;
    /** Null if there is none. */
    private String eventTime;
    /** Null unless SQL computes the watermark. */
    private String watermark;

    private StreamTable(ExternalQueryOperation<?> operation, ExpressionWriter expressions) {
        stream = operation.getDataStream();
        records = new RecordType(operation.getPhysicalDataType(), operation.isTopLevelRecord(), false);
        schema = operation.getResolvedSchema();
        changes = operation.getChangelogMode();
        int field = 0;
        for (Column column : schema.getColumns()) {
            if (column instanceof Column.ComputedColumn formula) {
                computed.put(column.getName(), expressions.write(formula.getExpression()));
            } else if (column instanceof Column.MetadataColumn metadata) {
                requireRowtime(metadata);
                readsTimestamps = true;
                stored.put(column.getName(), Literals.cast(ELEMENT + TIME, column.getDataType().getLogicalType()));
            } else {
                if (LogicalTypeChecks.hasNested(column.getDataType().getLogicalType(), RecordType::hasNanoseconds)) {
                    Session.get().notice("the table column " + Names.quote(column.getName()) + " keeps microseconds, not nanoseconds");
                }
                JavaTypes.remember(column.getDataType());
                stored.put(column.getName(), ELEMENT + "f" + field++);
            }
        }
        for (WatermarkSpec spec : schema.getWatermarkSpecs()) {
            ResolvedExpression expression = spec.getWatermarkExpression();
            boolean isOfStream = ExpressionWriter.isCall(expression, BuiltInFunctionDefinitions.SOURCE_WATERMARK)
                    || expression instanceof SqlExpression text && isSourceWatermark(text.text());
            eventTime = spec.getRowtimeAttribute();
            watermark = isOfStream ? null : expressions.write(expression);
        }
    }

    private StreamTable(DataStreamQueryOperation<?> operation) {
        stream = operation.getDataStream();
        records = RecordType.legacy(TypeConversions.fromLegacyInfoToDataType(stream.getType()));
        schema = operation.getResolvedSchema();
        changes = ChangelogMode.insertOnly();
        for (int i = 0; i < schema.getColumnCount(); i++) {
            String name = schema.getColumnNames().get(i);
            int field = operation.getFieldIndices()[i];
            if (field == TimeIndicatorTypeInfo.PROCTIME_STREAM_MARKER) {
                computed.put(name, "PROCTIME()");
            } else if (field == TimeIndicatorTypeInfo.ROWTIME_STREAM_MARKER) {
                readsTimestamps = true;
                eventTime = name;
                stored.put(name, ELEMENT + TIME);
            } else {
                stored.put(name, ELEMENT + "f" + field);
            }
        }
    }

    static boolean isOne(QueryOperation operation) {
        return operation instanceof ExternalQueryOperation || operation instanceof DataStreamQueryOperation;
    }

    static StreamTable of(QueryOperation operation, ExpressionWriter expressions) {
        return operation instanceof ExternalQueryOperation<?> external ? new StreamTable(external, expressions)
                : new StreamTable((DataStreamQueryOperation<?>) operation);
    }

    /** The old conversions leave types that only wrap a TypeInformation, for example that of BigDecimal. */
    static DataType withoutLegacyTypes(DataType type, DataTypeFactory factory) {
        return DataTypeUtils.transform(type, part -> part.getLogicalType() instanceof LegacyTypeInformationType<?> legacy
                ? TypeInfoDataTypeConverter.toDataType(factory, legacy.getTypeInformation()) : part);
    }

    static boolean isSourceWatermark(String expression) {
        return SOURCE_WATERMARK.matcher(expression).matches();
    }

    static void requireRowtime(Column.MetadataColumn column) {
        if (!column.getMetadataKey().orElse(column.getName()).equals("rowtime")) {
            throw Errors.invalid("column " + Names.quote(column.getName()) + ": the only metadata of a DataStream is 'rowtime'");
        }
    }

    DataStream<?> stream() {
        return stream;
    }

    Plan.TableOutput planned() {
        return new Plan.TableOutput(records, changes.containsOnly(RowKind.INSERT), readsTimestamps, eventTime != null && watermark == null);
    }

    /** A legacy rowtime is a TIMESTAMP in UTC, unless it replaces an Instant. Both types have the same bytes. */
    String elementType() {
        String time = records.isLegacy() && eventTime != null ? SqlTypes.loose(typeOf(eventTime)) : "TIMESTAMP_LTZ(3)";
        List<LogicalType> fields = records.columns();
        return IntStream.range(0, fields.size()).mapToObj(i -> ", f" + i + " " + SqlTypes.loose(fields.get(i)))
                .collect(Collectors.joining("", "ROW<" + KIND + " TINYINT, " + TIME + " " + time, ">"));
    }

    private LogicalType typeOf(String column) {
        return schema.getColumn(column).orElseThrow().getDataType().getLogicalType();
    }

    /** Only the event time and the watermark are computed before FROM_STREAM. */
    String query(String elements, String uid) {
        List<String> columns = new ArrayList<>(stored.keySet());
        String rows = "SELECT " + columns.stream().map(name -> stored.get(name) + " AS " + Names.quote(name) + ", ").collect(Collectors.joining())
                + ELEMENT + KIND + ", " + ELEMENT + TIME + " FROM " + elements + " elements";
        if (computed.containsKey(eventTime)) {
            rows = "SELECT *, " + onlyForRecords(computed.get(eventTime)) + " AS " + Names.quote(eventTime) + " FROM (" + rows + ")";
            columns.add(eventTime);
        }
        String input = "SELECT " + Names.quoteAll(columns) + ", " + KIND + ", " + (watermark == null ? TIME : onlyForRecords(watermark))
                + " AS " + TIME + " FROM (" + rows + ")";
        String items = schema.getColumnNames().stream().map(name -> (columns.contains(name) ? "" : computed.get(name) + " AS ") + Names.quote(name))
                .collect(Collectors.joining(", "));
        return "SELECT " + items + " FROM FROM_STREAM((" + input + "), uid => " + Session.literal(uid) + Streams.changeArguments(changes, schema)
                + Streams.descriptor("event_time", Stream.ofNullable(eventTime).toList())
                + Streams.descriptor("not_null", columns.stream().filter(name -> !typeOf(name).isNullable()).toList())
                + ", row_watermarks => " + (watermark != null) + ")";
    }

    /** The program's functions must not see the NULLs of the other elements. */
    private static String onlyForRecords(String expression) {
        return "CASE WHEN " + KIND + " <= " + RowKind.DELETE.toByteValue() + " THEN " + expression + " END";
    }
}
