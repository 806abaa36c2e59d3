package example;

import org.apache.flink.table.functions.ScalarFunction;

/** Never returns from close. */
public class Lingering extends ScalarFunction {
    public Long eval(Long n) {
        return n;
    }

    @Override
    public void close() throws InterruptedException {
        Thread.currentThread().join();
    }
}
