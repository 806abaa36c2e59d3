import java.util.BitSet;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.state.ValueState;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.api.connector.source.Boundedness;
import org.apache.flink.api.connector.source.lib.NumberSequenceSource;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.KeyedProcessFunction;
import org.apache.flink.util.Collector;

/** Was built for Flink 1, but also works on Flink 2, which never opens it. The runtimes serialize its state with different versions of Kryo. */
public final class Counts extends KeyedProcessFunction<Long, Long, Long> {
    private static final class Endless extends NumberSequenceSource {
        Endless() {
            super(0, Long.MAX_VALUE);
        }

        @Override
        public Boundedness getBoundedness() {
            return Boundedness.CONTINUOUS_UNBOUNDED;
        }
    }

    public static void main(String[] arguments) throws Exception {
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment();
        env.enableCheckpointing(200);
        env.setParallelism(1).fromSource(new Endless(), WatermarkStrategy.noWatermarks(), "numbers").map(n -> {
            Thread.sleep(10);
            return n;
        }).keyBy(n -> n % 3).process(new Counts()).print();
        env.execute("counts");
    }

    @Override
    @SuppressWarnings("deprecation")
    public void open(Configuration configuration) {
        System.out.println("opened");
    }

    @Override
    public void processElement(Long n, Context context, Collector<Long> out) throws Exception {
        ValueState<BitSet> state = getRuntimeContext().getState(new ValueStateDescriptor<>("seen", BitSet.class));
        BitSet seen = state.value() == null ? new BitSet() : state.value();
        seen.set((int) (n % 64));
        state.update(seen);
    }
}
