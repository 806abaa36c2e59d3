package stream;

import java.util.Map;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.sink.legacy.RichSinkFunction;
import org.apache.flink.streaming.api.functions.source.legacy.RichParallelSourceFunction;
import org.apache.flink.streaming.api.functions.source.legacy.RichSourceFunction;

/** What differs between Flink 1 and 2. */
@SuppressWarnings("deprecation")
final class Legacy {
    private Legacy() {}

    static void chooseRocksDb(StreamExecutionEnvironment env) {
        env.configure(Configuration.fromMap(Map.of("state.backend.type", "rocksdb")));
    }

    abstract static class Source<T> extends RichSourceFunction<T> {}

    abstract static class ParallelSource<T> extends RichParallelSourceFunction<T> {}

    abstract static class Sink<T> extends RichSinkFunction<T> {}
}
