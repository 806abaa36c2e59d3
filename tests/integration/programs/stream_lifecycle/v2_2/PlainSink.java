package lifecycle;

import org.apache.flink.api.connector.sink2.Sink;
import org.apache.flink.api.connector.sink2.SinkWriter;
import org.apache.flink.api.connector.sink2.WriterInitContext;

/** Hides the context of a writer, which differs between Flink 1 and 2. */
interface PlainSink extends Sink<String> {
    SinkWriter<String> newWriter();

    @Override
    default SinkWriter<String> createWriter(WriterInitContext context) {
        return newWriter();
    }
}
