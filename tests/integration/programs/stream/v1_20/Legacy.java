package stream;

import org.apache.flink.contrib.streaming.state.EmbeddedRocksDBStateBackend;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.sink.RichSinkFunction;
import org.apache.flink.streaming.api.functions.source.RichParallelSourceFunction;
import org.apache.flink.streaming.api.functions.source.RichSourceFunction;

/** What differs between Flink 1 and 2. */
@SuppressWarnings("deprecation")
final class Legacy {
    private Legacy() {}

    static void chooseRocksDb(StreamExecutionEnvironment env) {
        env.setStateBackend(new EmbeddedRocksDBStateBackend());
    }

    abstract static class Source<T> extends RichSourceFunction<T> {}

    abstract static class ParallelSource<T> extends RichParallelSourceFunction<T> {}

    abstract static class Sink<T> extends RichSinkFunction<T> {}
}
