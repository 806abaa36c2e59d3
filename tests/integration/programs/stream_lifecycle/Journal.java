package lifecycle;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import org.apache.flink.api.connector.sink2.Committer;
import org.apache.flink.api.connector.sink2.CommitterInitContext;
import org.apache.flink.api.connector.sink2.CommittingSinkWriter;
import org.apache.flink.api.connector.sink2.SinkWriter;
import org.apache.flink.api.connector.sink2.SupportsCommitter;
import org.apache.flink.core.io.SimpleVersionedSerializer;
import org.apache.flink.streaming.api.connector.sink2.CommittableMessage;
import org.apache.flink.streaming.api.connector.sink2.StandardSinkTopologies;
import org.apache.flink.streaming.api.connector.sink2.SupportsPostCommitTopology;
import org.apache.flink.streaming.api.datastream.DataStream;

/** A sink whose global committer appends the records to a file. Its second subtask may omit a checkpoint, as spare ones did in 0.14.2. */
record Journal(String file, boolean skipsFirstReport)
        implements PlainSink, SupportsCommitter<String>, SupportsPostCommitTopology<String> {
    static String append(String file, Object line) throws IOException {
        Files.writeString(Path.of(file), line + "\n", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        return line.toString();
    }

    @Override
    public SinkWriter<String> newWriter() {
        return new Buffer();
    }

    @Override
    public Committer<String> createCommitter(CommitterInitContext context) {
        return new Appender(file + ".staged");
    }

    @Override
    public SimpleVersionedSerializer<String> getCommittableSerializer() {
        return new Utf8();
    }

    @Override
    @SuppressWarnings({"deprecation", "removal"})
    public void addPostCommitTopology(DataStream<CommittableMessage<String>> committed) {
        DataStream<CommittableMessage<String>> reported = !skipsFirstReport ? committed
                : committed.filter(message -> message.getSubtaskId() == 0 || message.getCheckpointIdOrEOI() > 1).uid("reported");
        StandardSinkTopologies.addGlobalCommitter(reported, () -> new Appender(file), Utf8::new);
    }

    private static final class Buffer implements CommittingSinkWriter<String, String> {
        final List<String> lines = new ArrayList<>();

        @Override
        public void write(String line, Context context) {
            lines.add(line);
        }

        @Override
        public Collection<String> prepareCommit() {
            List<String> prepared = List.copyOf(lines);
            lines.clear();
            return prepared;
        }

        @Override
        public void flush(boolean isEnd) {}

        @Override
        public void close() {}
    }

    private record Appender(String file) implements Committer<String> {
        @Override
        public void commit(Collection<CommitRequest<String>> requests) throws IOException {
            for (CommitRequest<String> request : requests) {
                append(file, request.getCommittable());
            }
        }

        @Override
        public void close() {}
    }

    private static final class Utf8 implements SimpleVersionedSerializer<String> {
        @Override
        public int getVersion() {
            return 0;
        }

        @Override
        public byte[] serialize(String line) {
            return line.getBytes(StandardCharsets.UTF_8);
        }

        @Override
        public String deserialize(int version, byte[] bytes) {
            return new String(bytes, StandardCharsets.UTF_8);
        }
    }
}
