package weir.host;

import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;
import org.apache.flink.streaming.api.watermark.Watermark;
import org.apache.flink.streaming.runtime.streamrecord.StreamRecord;
import org.apache.flink.streaming.runtime.watermarkstatus.WatermarkStatus;
import org.apache.flink.table.api.DataTypes;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.types.logical.LogicalType;
import org.apache.flink.types.RowKind;
import weir.plan.Plan;

/** Encodes a stream as the elements of a table (common/plan/spec_stream.h). Each is a ROW of its kind, a time and the columns. */
final class TableOutput implements Receiver {
    static final byte WATERMARK = 4;
    static final byte IDLE = 5;
    static final byte ACTIVE = 6;
    static final byte ENDED = 7;

    private static final int FIRST_COLUMN = 2;
    private static final long TIME_MIN = Instant.parse("0001-01-01T00:00:00Z").toEpochMilli();
    private static final long TIME_MAX = Instant.parse("9999-12-31T23:59:59.999Z").toEpochMilli();

    private final Engine engine;
    private final boolean finishesLater;
    private final Plan.NativeSink sink;
    private final Plan.TableOutput planned;
    private final Function<Object, RowData> converter;
    private final RowData.FieldGetter[] getters;
    private final Codec codec;
    private final Object[] element;
    private final Out out = new Out();

    TableOutput(Chain chain, Plan.NativeSink sink) {
        this.sink = sink;
        engine = chain.engine;
        finishesLater = chain.readersFinishTogether;
        planned = sink.table();
        converter = planned.records().toRows(chain.loader);
        List<LogicalType> columns = planned.records().columns();
        getters = new RowData.FieldGetter[columns.size()];
        Arrays.setAll(getters, i -> RowData.createFieldGetter(columns.get(i).copy(true), i));
        Stream<Codec> head = Stream.of(Codec.of(DataTypes.TINYINT()), Codec.of(DataTypes.TIMESTAMP_LTZ(3).bridgedTo(Long.class)));
        codec = NestedCodecs.items(SqlType.plain(SqlType.ROW), Stream.concat(head, codecsOf(columns)).toArray(Codec[]::new));
        element = new Object[FIRST_COLUMN + columns.size()];
    }

    /** For the values of a RowData. */
    static Stream<Codec> codecsOf(List<LogicalType> columns) {
        return columns.stream().map(column -> Codec.of(NestedCodecs.internal(DataTypes.of(column.copy(true)))));
    }

    @Override
    public void record(StreamRecord<Object> record) {
        RowData row = converter.apply(record.getValue());
        if (row == null) {
            return; // as in Flink
        }
        if (planned.isInsertOnly() && row.getRowKind() != RowKind.INSERT) {
            throw new Refusal("fromDataStream takes only inserts, but a record is %s; use fromChangelogStream", row.getRowKind());
        }
        for (int i = 0; i < getters.length; i++) {
            element[FIRST_COLUMN + i] = getters[i].getFieldOrNull(row);
        }
        emit(row.getRowKind().toByteValue(), planned.hasTimestamps() ? timestampOf(record) : null);
    }

    private static long timestampOf(StreamRecord<Object> record) {
        long timestamp = record.getTimestamp();
        if (timestamp == Long.MIN_VALUE) {
            throw new Refusal("a table reads the rowtime of a record that has no timestamp; call assignTimestampsAndWatermarks first");
        }
        if (timestamp < TIME_MIN || timestamp > TIME_MAX) {
            throw new Refusal("a table's rowtime must be in the years 1 to 9999, but a record has the timestamp %d ms", timestamp);
        }
        return timestamp;
    }

    /** The engine sends the maximal watermark itself, once no record can follow. */
    @Override
    public void watermark(Watermark watermark) {
        long time = watermark.getTimestamp();
        if (time == Long.MAX_VALUE && finishesLater) {
            emitControl(ENDED, null);
        } else if (planned.hasWatermarks() && time >= TIME_MIN && time != Long.MAX_VALUE) {
            emitControl(WATERMARK, Math.min(time, TIME_MAX));
        }
    }

    @Override
    public void status(WatermarkStatus status) {
        emitControl(status.isIdle() ? IDLE : ACTIVE, null);
    }

    private void emitControl(byte kind, Long time) {
        Arrays.fill(element, null);
        emit(kind, time);
    }

    private void emit(byte kind, Long time) {
        element[0] = kind;
        element[1] = time;
        codec.write(element, out.clear());
        engine.emitNative(sink.port(), sink.output(), out);
    }
}
