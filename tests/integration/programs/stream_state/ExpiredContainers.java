import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.StreamSupport;
import org.apache.flink.api.common.state.ListState;
import org.apache.flink.api.common.state.ListStateDescriptor;
import org.apache.flink.api.common.state.MapState;
import org.apache.flink.api.common.state.MapStateDescriptor;
import org.apache.flink.api.common.state.StateTtlConfig;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.runtime.state.VoidNamespace;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.operators.AbstractStreamOperator;
import org.apache.flink.streaming.api.operators.OneInputStreamOperator;
import org.apache.flink.streaming.runtime.streamrecord.StreamRecord;

/**
 * Fills a map and a list for many keys, waits for their TTL, and then keeps using one key. It prints what is
 * still stored, expired or not. The argument is the state backend.
 */
public final class ExpiredContainers extends AbstractStreamOperator<String> implements OneInputStreamOperator<Long, String> {
    private static final Duration TTL = Duration.ofSeconds(3);
    private static final int KEYS = 20;
    private static final int OLD_EVENTS = 300 * KEYS;
    private static final int NEW_EVENTS = 30;
    private static final int READS = 100_000;

    private transient MapState<Long, Long> map;
    private transient ListState<Long> list;

    public static void main(String[] arguments) throws Exception {
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment(Configuration.fromMap(Map.of("state.backend.type", arguments[0])));
        env.setParallelism(1).fromSequence(0, OLD_EVENTS).keyBy(event -> event % KEYS, Types.LONG).transform("expiry", Types.STRING, new ExpiredContainers())
                .print();
        env.execute();
    }

    @Override
    public void open() {
        StateTtlConfig ttl = StateTtlConfig.newBuilder(TTL).returnExpiredIfNotCleanedUp().build();
        MapStateDescriptor<Long, Long> ofMap = new MapStateDescriptor<>("map", Long.class, Long.class);
        ListStateDescriptor<Long> ofList = new ListStateDescriptor<>("list", Long.class);
        ofMap.enableTimeToLive(ttl);
        ofList.enableTimeToLive(ttl);
        map = getRuntimeContext().getMapState(ofMap);
        list = getRuntimeContext().getListState(ofList);
    }

    @Override
    public void processElement(StreamRecord<Long> record) throws Exception {
        if (record.getValue() < OLD_EVENTS) {
            map.put(record.getValue(), 0L);
            list.add(0L);
            return;
        }
        Thread.sleep(TTL.toMillis() + 1);
        for (int left = READS; left > 0; left--) {
            map.isEmpty();
            list.addAll(List.of());
        }
        for (long i = 1; i <= NEW_EVENTS; i++) {
            map.put(-i, i);
            list.add(i);
        }
        report("list", list.get());
        report("map", map.values());
    }

    private void report(String name, Iterable<Long> values) {
        long elements = StreamSupport.stream(values.spliterator(), false).count();
        output.collect(new StreamRecord<>(name + ": " + getKeyedStateBackend().getKeys(name, VoidNamespace.INSTANCE).count() + " keys, " + elements + " elements"));
    }
}
