import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.stream.StreamSupport;
import org.apache.flink.api.common.functions.OpenContext;
import org.apache.flink.api.common.state.ListState;
import org.apache.flink.api.common.state.ListStateDescriptor;
import org.apache.flink.api.common.state.MapState;
import org.apache.flink.api.common.state.MapStateDescriptor;
import org.apache.flink.api.common.state.ValueState;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.streaming.api.functions.KeyedProcessFunction;
import org.apache.flink.streaming.api.functions.windowing.ProcessWindowFunction;
import org.apache.flink.streaming.api.windowing.windows.TimeWindow;
import org.apache.flink.util.Collector;

/** Steps of {@link ManyKeys} that use maps and lists at random. Their results depend on all that was done before. */
final class Containers {
    private Containers() {}

    /** With `isSorted` it relies on RocksDB: on the order of entries, on copies, and on changes during an iteration. */
    static final class Maps extends KeyedProcessFunction<Integer, Long, Long> {
        private static final int KEYS = 900;

        private final boolean isSorted;
        private transient MapState<Long, long[]> map;
        /** On the heap, equal arrays are different keys. */
        private transient MapState<byte[], Long> arrays;

        Maps(boolean isSorted) {
            this.isSorted = isSorted;
        }

        @Override
        public void open(OpenContext context) {
            map = getRuntimeContext().getMapState(new MapStateDescriptor<>("map", Long.class, long[].class));
            arrays = getRuntimeContext().getMapState(new MapStateDescriptor<>("arrays", byte[].class, Long.class));
        }

        @Override
        public void processElement(Long event, Context context, Collector<Long> out) throws Exception {
            SplittableRandom random = new SplittableRandom(~event);
            long key = random.nextLong(KEYS) - KEYS / 10;
            int choice = random.nextInt(2000);
            if (choice % 50 == 0) {
                arrays.put(new byte[] {(byte) (key % 5)}, event);
                out.collect(StreamSupport.stream(arrays.values().spliterator(), false).mapToLong(Long::longValue).sum());
            }
            if (choice < 1000) {
                map.put(key, choice == 0 ? null : new long[] {event});
            } else if (choice < 1100) {
                map.putAll(Map.of(key, new long[] {event}, key + 1, new long[] {-event}));
            } else if (choice < 1400) {
                map.remove(key);
            } else if (choice < 1950) {
                long[] value = map.get(key);
                out.collect(value != null ? value[0]++ : map.contains(key) ? 1 : map.isEmpty() ? 2 : 3);
            } else if (choice < 1999) {
                out.collect(iterate(event));
            } else {
                map.clear();
            }
        }

        private long iterate(long event) throws Exception {
            long sum = 0;
            for (Iterator<Map.Entry<Long, long[]>> all = map.iterator(); all.hasNext(); ) {
                Map.Entry<Long, long[]> entry = all.next();
                long key = entry.getKey();
                sum = (isSorted ? 31 * sum : sum) + key * (entry.getValue() == null ? 1 : entry.getValue()[0]);
                switch (new SplittableRandom(event * KEYS + key).nextInt(event % 40 == 0 ? 1 : 60)) {
                    case 0 -> all.remove();
                    case 1 -> entry.setValue(new long[] {key + event});
                    case 2, 3 -> changeNeighbor(key, event);
                    default -> { }
                }
            }
            return sum;
        }

        /** It removes only behind the iterator, since Flink's skips an entry if the last one that it read ahead is gone. */
        private void changeNeighbor(long key, long event) throws Exception {
            if (isSorted && event % 2 == 0 && key >= 7) {
                map.remove(key - 7);
            } else if (isSorted && key < KEYS) {
                map.put(key + 7, new long[] {event});
            }
        }
    }

    static final class Lists extends KeyedProcessFunction<Integer, Long, Long> {
        private transient ListState<long[]> list;

        @Override
        public void open(OpenContext context) {
            list = getRuntimeContext().getListState(new ListStateDescriptor<>("list", long[].class));
        }

        @Override
        public void processElement(Long event, Context context, Collector<Long> out) throws Exception {
            int choice = new SplittableRandom(~event).nextInt(1000);
            if (choice < 900) {
                list.add(new long[] {event});
            } else if (choice < 980) {
                list.addAll(List.of(new long[] {event}, new long[] {-event}));
            } else if (choice < 999) {
                out.collect(iterate(choice));
            } else {
                list.clear();
            }
        }

        private long iterate(int choice) throws Exception {
            List<long[]> kept = new ArrayList<>();
            long sum = 0;
            Iterable<long[]> whole = list.get();
            sum += whole instanceof ArrayList ? 1 : 0;
            for (Iterator<long[]> all = whole.iterator(); all.hasNext(); ) {
                long[] element = all.next();
                sum = 31 * sum + element[0]++;
                if (choice % 4 == 1 && sum % 9 == 0) {
                    all.remove();
                } else if (sum % 7 != 0) {
                    kept.add(element);
                }
            }
            if (choice % 4 == 0) {
                list.update(kept);
            }
            return sum;
        }
    }

    static final class Sums extends ProcessWindowFunction<Long, Long, Integer, TimeWindow> {
        @Override
        public void process(Integer key, Context context, Iterable<Long> events, Collector<Long> out) {
            long sum = 0;
            for (long event : events) {
                sum += event * event;
            }
            out.collect(sum);
        }
    }

    /** A key without equals(), which only RocksDB recognizes. */
    @SuppressWarnings("overrides")
    public static final class Unequal {
        public long number;

        public Unequal() {}

        Unequal(long event) {
            number = event % 11;
        }

        @Override
        public int hashCode() {
            return (int) number;
        }
    }

    static final class Counts extends KeyedProcessFunction<Unequal, Long, Long> {
        private transient ValueState<Long> count;

        @Override
        public void open(OpenContext context) {
            count = getRuntimeContext().getState(new ValueStateDescriptor<>("count", Long.class));
        }

        @Override
        public void processElement(Long event, Context context, Collector<Long> out) throws Exception {
            count.update(count.value() == null ? 1 : count.value() + 1);
            context.timerService().registerEventTimeTimer((event / 100 + 3) * 100);
            if (event % 97 == 0) {
                context.timerService().deleteEventTimeTimer((event / 100 + 2) * 100);
            }
        }

        @Override
        public void onTimer(long time, OnTimerContext context, Collector<Long> out) throws Exception {
            out.collect(time * count.value());
        }
    }
}
