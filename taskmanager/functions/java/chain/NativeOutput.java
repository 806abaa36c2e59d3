package weir.host;

import org.apache.flink.api.common.serialization.SerializationSchema;
import org.apache.flink.streaming.api.watermark.Watermark;
import org.apache.flink.streaming.runtime.streamrecord.StreamRecord;
import org.apache.flink.streaming.runtime.watermarkstatus.WatermarkStatus;
import org.apache.flink.util.SerializedValue;
import weir.plan.Plan;

/** Encodes records with the program's schemas, as a ROW of key, value and timestamp, for a sink of Weir. */
final class NativeOutput implements Receiver {
    private static final int NULL_ITEM = Integer.MIN_VALUE;

    private final Engine engine;
    private final Plan.NativeSink planned;
    private final SerializationSchema<Object> keySchema;
    private final SerializationSchema<Object> valueSchema;
    private final Out row = new Out();

    NativeOutput(Chain chain, Plan.NativeSink planned) {
        this.planned = planned;
        engine = chain.engine;
        valueSchema = open(planned.valueSchema(), chain);
        keySchema = planned.keySchema() == null ? null : open(planned.keySchema(), chain);
    }

    @SuppressWarnings("unchecked")
    private static SerializationSchema<Object> open(SerializedValue<Object> serialized, Chain chain) {
        try {
            SerializationSchema<Object> schema = (SerializationSchema<Object>) serialized.deserializeValue(chain.loader);
            schema.open(new SchemaContext(chain));
            return schema;
        } catch (Exception fault) {
            throw Faults.<RuntimeException>rethrow(fault);
        }
    }

    @Override
    public void record(StreamRecord<Object> record) {
        byte[] value = valueSchema.serialize(record.getValue());
        row.clear();
        int keyEnd = addItem(keySchema == null ? null : keySchema.serialize(record.getValue()));
        int valueEnd = addItem(value);
        boolean hasTimestamp = planned.writesTimestamp() && record.hasTimestamp() && record.getTimestamp() > 0;
        int timestampEnd = hasTimestamp ? row.i64(Math.multiplyExact(record.getTimestamp(), 1000)).size : addItem(null);
        engine.emitNative(planned.port(), planned.output(), row.i32(keyEnd).i32(valueEnd).i32(timestampEnd));
    }

    /** Returns the item's end, as common/data/nested.h has it. */
    private int addItem(byte[] bytes) {
        return bytes == null ? row.size | NULL_ITEM : row.raw(bytes).size;
    }

    @Override
    public void watermark(Watermark watermark) {
        // Kafka has no watermarks.
    }

    @Override
    public void status(WatermarkStatus status) {
        // Nor idleness.
    }
}
