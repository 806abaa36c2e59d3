package weir.host;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import org.apache.flink.api.common.typeutils.TypeSerializer;
import org.apache.flink.api.java.functions.KeySelector;
import org.apache.flink.core.memory.DataInputDeserializer;
import org.apache.flink.streaming.runtime.streamrecord.StreamRecord;

/**
 * A cursor over a batch of the rows that {@link RoutedOutput} has written. To predict keys it decodes the
 * following records, and keeps them until the cursor reaches them.
 */
final class RoutedRows implements Lookahead {
    private record Decoded(StreamRecord<Object> record, Object key) {}

    private final TypeSerializer<Object> serializer;
    private final KeySelector<Object, ?> keySelector;
    private final Column[] columns = Column.raw(SqlType.VARBINARY);
    private final DataInputDeserializer in = new DataInputDeserializer();
    /** By row. An item is null, or missing at the end, if its row was not decoded early. */
    private final List<Decoded> ahead = new ArrayList<>();
    private int count;
    private int row;

    /** The selector is null if the input is not keyed. */
    RoutedRows(TypeSerializer<Object> serializer, KeySelector<Object, ?> keySelector) {
        this.serializer = serializer;
        this.keySelector = keySelector;
    }

    /** Moves to the first row of a request. */
    void begin(In rows) {
        count = Column.load(columns, rows);
        row = 0;
    }

    /** Returns false at the end of the batch. */
    boolean advance() {
        return ++row < count;
    }

    /** Returns the number of rows that the cursor has passed. */
    int end() {
        ahead.clear();
        count = 0;
        return row;
    }

    /** The current row's record, or null if the row is a mark. */
    StreamRecord<Object> record() throws IOException {
        Decoded decoded = row < ahead.size() ? ahead.set(row, null) : null;
        return decoded != null ? decoded.record : decode(row);
    }

    /** The current row's bytes, which are valid until the operator is called. */
    DataInputDeserializer bytes() {
        return open(row);
    }

    private DataInputDeserializer open(int at) {
        in.setBuffer(columns[0].data(), columns[0].start(at), columns[0].length(at));
        return in;
    }

    private StreamRecord<Object> decode(int at) throws IOException {
        int kind = open(at).readByte();
        if (kind > RoutedOutput.TIMED_RECORD) {
            return null;
        }
        long timestamp = kind == RoutedOutput.TIMED_RECORD ? in.readLong() : 0;
        Object value = serializer.deserialize(in);
        return kind == RoutedOutput.TIMED_RECORD ? new StreamRecord<>(value, timestamp) : new StreamRecord<>(value);
    }

    /** Neighbouring records usually fall into the same windows, so the namespace stays. */
    @Override
    public void predict(Object missedNamespace, int wanted, BiConsumer<Object, Object> consumer) {
        for (int at = row + 1, left = wanted; keySelector != null && at < count && left > 0; at++) {
            while (ahead.size() <= at) {
                ahead.add(ahead.size() == at ? decodeEarly(at) : null);
            }
            if (ahead.get(at) != null) {
                consumer.accept(ahead.get(at).key, missedNamespace);
                left--;
            }
        }
    }

    private Decoded decodeEarly(int at) {
        try {
            StreamRecord<Object> record = decode(at);
            Object key = record != null ? keySelector.getKey(record.getValue()) : null;
            return key != null ? new Decoded(record, key) : null;
        } catch (Exception fault) {
            // The row fails again in its turn. Here the exception would reach the function of an earlier record.
            return null;
        }
    }
}
