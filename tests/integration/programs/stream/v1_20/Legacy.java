package stream;

import org.apache.flink.streaming.api.functions.sink.RichSinkFunction;
import org.apache.flink.streaming.api.functions.source.RichParallelSourceFunction;
import org.apache.flink.streaming.api.functions.source.RichSourceFunction;

/** The interfaces that Flink 2 has moved to other packages. */
@SuppressWarnings("deprecation")
final class Legacy {
    private Legacy() {}

    abstract static class Source<T> extends RichSourceFunction<T> {}

    abstract static class ParallelSource<T> extends RichParallelSourceFunction<T> {}

    abstract static class Sink<T> extends RichSinkFunction<T> {}
}
