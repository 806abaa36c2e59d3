package lifecycle;

import org.apache.flink.api.connector.sink2.Sink;
import org.apache.flink.api.connector.sink2.SinkWriter;

/** Hides the context of a writer, which differs between Flink 1 and 2. */
@SuppressWarnings("deprecation")
interface PlainSink extends Sink<String> {
    SinkWriter<String> newWriter();

    @Override
    default SinkWriter<String> createWriter(InitContext context) {
        return newWriter();
    }
}
