import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.flink.api.common.state.StateTtlConfig;
import org.apache.flink.api.common.state.ValueState;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.runtime.state.VoidNamespace;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.operators.AbstractStreamOperator;
import org.apache.flink.streaming.api.operators.OneInputStreamOperator;
import org.apache.flink.streaming.runtime.streamrecord.StreamRecord;

/**
 * Writes each key once, waits for the shorter of two TTLs, and then keeps reading another key. It prints how many
 * keys each state still stores. The arguments are the number of keys, and the bytes of a value.
 */
public final class Expiry extends AbstractStreamOperator<String> implements OneInputStreamOperator<Long, String> {
    private static final Duration SHORT_TTL = Duration.ofSeconds(1);
    private static final int READS_PER_KEY = 50;

    private final long keys;
    private final int valueBytes;
    private transient List<ValueState<byte[]>> states;

    private Expiry(long keys, int valueBytes) {
        this.keys = keys;
        this.valueBytes = valueBytes;
    }

    public static void main(String[] arguments) throws Exception {
        Expiry operator = new Expiry(Long.parseLong(arguments[0]), Integer.parseInt(arguments[1]));
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment().setParallelism(1);
        env.fromSequence(0, operator.keys).keyBy(key -> key, Types.LONG).transform("expiry", Types.STRING, operator).print();
        env.execute();
    }

    @Override
    public void open() {
        states = new ArrayList<>();
        Map.of("short", SHORT_TTL, "long", Duration.ofDays(1)).forEach((name, ttl) -> {
            ValueStateDescriptor<byte[]> descriptor = new ValueStateDescriptor<>(name, byte[].class);
            descriptor.enableTimeToLive(StateTtlConfig.newBuilder(ttl).build());
            states.add(getRuntimeContext().getState(descriptor));
        });
    }

    @Override
    public void processElement(StreamRecord<Long> record) throws Exception {
        if (record.getValue() < keys) {
            for (ValueState<byte[]> state : states) {
                state.update(new byte[valueBytes]);
            }
            return;
        }
        Thread.sleep(SHORT_TTL.toMillis() + 1);
        for (ValueState<byte[]> state : states) {
            for (long left = keys * READS_PER_KEY; left > 0; left--) {
                state.value();
            }
        }
        for (String name : List.of("short", "long")) {
            output.collect(new StreamRecord<>(name + " TTL: " + getKeyedStateBackend().getKeys(name, VoidNamespace.INSTANCE).count() + " keys"));
        }
    }
}
