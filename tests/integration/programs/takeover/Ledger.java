import java.util.BitSet;
import java.util.Random;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.OpenContext;
import org.apache.flink.api.common.state.ListState;
import org.apache.flink.api.common.state.ListStateDescriptor;
import org.apache.flink.api.common.state.MapState;
import org.apache.flink.api.common.state.MapStateDescriptor;
import org.apache.flink.api.common.state.ValueState;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.connector.source.util.ratelimit.RateLimiterStrategy;
import org.apache.flink.connector.datagen.source.DataGeneratorSource;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.KeyedProcessFunction;
import org.apache.flink.util.Collector;

/**
 * Ledger NUMBERS KEYS BYTES RATE [VARIANT] books each number of a parallel Source to a key, with a receipt of that many bytes. At the end,
 * each key prints what its value, list and map say. The variants "renamed" and "retyped" change the operator's uid or its state's type.
 */
public final class Ledger {
    private Ledger() {}

    public static void main(String[] arguments) throws Exception {
        long keys = Long.parseLong(arguments[1]);
        String variant = arguments.length > 4 ? arguments[4] : "";
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment();
        env.fromSource(new DataGeneratorSource<>(n -> n, Long.parseLong(arguments[0]), RateLimiterStrategy.perSecond(Long.parseLong(arguments[3])),
                        Types.LONG), WatermarkStrategy.noWatermarks(), "numbers").uid("numbers")
                .keyBy(n -> "key-" + n % keys).process(variant.equals("retyped") ? new Retyped() : new Book(Integer.parseInt(arguments[2])))
                .name("book").uid(variant.equals("renamed") ? "other" : "book").print().setParallelism(1);
        env.execute("ledger");
    }

    public static class Account {
        public long total;
        public BitSet seen = new BitSet(); // through Kryo
    }

    static final class Book extends KeyedProcessFunction<String, Long, String> {
        private final int receiptBytes;
        private transient ValueState<Account> account;
        private transient ListState<Long> history;
        private transient MapState<Long, byte[]> receipts;

        Book(int receiptBytes) {
            this.receiptBytes = receiptBytes;
        }

        @Override
        public void open(OpenContext context) {
            account = getRuntimeContext().getState(new ValueStateDescriptor<>("account", Account.class));
            history = getRuntimeContext().getListState(new ListStateDescriptor<>("history", Long.class));
            receipts = getRuntimeContext().getMapState(new MapStateDescriptor<>("receipts", Long.class, byte[].class));
        }

        @Override
        public void processElement(Long n, Context context, Collector<String> out) throws Exception {
            Account now = account.value() == null ? new Account() : account.value();
            now.total += n;
            now.seen.set((int) (n % 97));
            account.update(now);
            history.add(n);
            byte[] receipt = new byte[receiptBytes];
            new Random(n).nextBytes(receipt);
            receipts.put(n, receipt);
            context.timerService().registerEventTimeTimer(Long.MAX_VALUE - 1);
        }

        @Override
        public void onTimer(long time, OnTimerContext context, Collector<String> out) throws Exception {
            long listed = 0;
            long bytes = 0;
            for (long n : history.get()) {
                listed += n;
            }
            for (byte[] receipt : receipts.values()) {
                bytes += receipt.length;
            }
            out.collect(context.getCurrentKey() + " " + account.value().total + " " + account.value().seen.cardinality() + " " + listed + " " + bytes);
        }
    }

    static final class Retyped extends KeyedProcessFunction<String, Long, String> {
        @Override
        public void open(OpenContext context) {
            getRuntimeContext().getState(new ValueStateDescriptor<>("account", String.class));
        }

        @Override
        public void processElement(Long n, Context context, Collector<String> out) {}
    }
}
