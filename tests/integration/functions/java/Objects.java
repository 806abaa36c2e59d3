package example;

import java.io.FileOutputStream;
import java.io.IOException;
import java.io.ObjectOutputStream;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.flink.table.functions.AggregateFunction;
import org.apache.flink.table.functions.AsyncScalarFunction;
import org.apache.flink.table.functions.FunctionContext;
import org.apache.flink.table.functions.ScalarFunction;
import org.apache.flink.table.functions.TableFunction;

/** Functions without a default constructor. The method main serializes instances of them. */
public final class Objects {
    private static final AtomicInteger OPENED = new AtomicInteger();

    private Objects() {}

    public static class Add extends ScalarFunction {
        private final int amount;

        Add(int amount) {
            this.amount = amount;
        }

        @Override
        public void open(FunctionContext context) {
            OPENED.incrementAndGet();
        }

        public Integer eval(Integer n) {
            return n + amount;
        }
    }

    /** Tells how many instances of Add were opened, which it sees only if they share their classes with it. */
    public static class Opened extends ScalarFunction {
        public Integer eval(Integer n) {
            return OPENED.get();
        }
    }

    public static class Split extends TableFunction<String> {
        private final String separator;

        Split(String separator) {
            this.separator = separator;
        }

        public void eval(String text) {
            for (String part : text.split(separator)) {
                collect(part);
            }
        }
    }

    public static class Sum {
        public long value;
    }

    public static class Weighted extends AggregateFunction<Long, Sum> {
        private final long weight;

        Weighted(long weight) {
            this.weight = weight;
        }

        @Override
        public Sum createAccumulator() {
            return new Sum();
        }

        public void accumulate(Sum sum, Integer n) {
            sum.value += weight * n;
        }

        @Override
        public Long getValue(Sum sum) {
            return sum.value;
        }
    }

    public static class Later extends AsyncScalarFunction {
        private final String prefix;

        Later(String prefix) {
            this.prefix = prefix;
        }

        public void eval(CompletableFuture<String> result, String text) {
            result.completeAsync(() -> prefix + text);
        }
    }

    private static void write(String path, Object function) throws IOException {
        try (ObjectOutputStream out = new ObjectOutputStream(new FileOutputStream(path))) {
            out.writeObject(function);
        }
    }

    public static void main(String[] arguments) throws IOException {
        write("add.ser", new Add(10));
        write("other/add.ser", new Add(200));
        write("split.ser", new Split("-"));
        write("weighted.ser", new Weighted(3));
        write("later.ser", new Later("#"));
    }
}
