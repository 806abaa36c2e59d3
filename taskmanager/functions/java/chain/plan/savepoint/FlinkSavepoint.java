package weir.plan;

import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.zip.CRC32C;
import org.apache.flink.core.fs.FSDataInputStream;
import org.apache.flink.core.memory.DataInputViewStreamWrapper;
import org.apache.flink.runtime.checkpoint.Checkpoints;
import org.apache.flink.runtime.checkpoint.OperatorState;
import org.apache.flink.runtime.checkpoint.OperatorSubtaskState;
import org.apache.flink.runtime.checkpoint.metadata.CheckpointMetadata;
import org.apache.flink.runtime.state.IncrementalRemoteKeyedStateHandle;
import org.apache.flink.runtime.state.KeyGroupsStateHandle;
import org.apache.flink.runtime.state.KeyedBackendSerializationProxy;
import org.apache.flink.runtime.state.KeyedStateHandle;
import org.apache.flink.runtime.state.OperatorStateHandle;
import org.apache.flink.runtime.state.OperatorStreamStateHandle;
import org.apache.flink.runtime.state.PhysicalStateHandleID;
import org.apache.flink.runtime.state.StreamStateHandle;
import org.apache.flink.runtime.state.filesystem.FileStateHandle;
import org.apache.flink.runtime.state.memory.ByteStreamStateHandle;
import org.apache.flink.util.ExceptionUtils;

/**
 * A savepoint that Flink has written, decoded by Flink's own classes. The client matches it with the
 * program, and the hosts import it. docs/internals/flink-savepoints.md describes the design.
 */
public final class FlinkSavepoint {
    private static final String METADATA = "_metadata";
    /** Flink resolves relative files against the parent of an existing file. Only their names are used here. */
    private static final String ANY_FILE = "/dev/null";

    /** The decoded file _metadata, which never changes. The operators are by their ids. */
    public record Contents(CheckpointMetadata metadata, long checksum, Map<String, OperatorState> operators) {
        public static Contents read(SavepointFiles files, ClassLoader loader) throws IOException {
            byte[] bytes = files.open(METADATA).readAllBytes();
            CRC32C crc = new CRC32C();
            crc.update(bytes);
            CheckpointMetadata metadata = Checkpoints.loadCheckpointMetadata(new DataInputStream(new ByteArrayInputStream(bytes)), loader, ANY_FILE);
            Map<String, OperatorState> operators = new TreeMap<>();
            metadata.getOperatorStates().forEach(operator -> operators.put(operator.getOperatorID().toHexString(), operator));
            return new Contents(metadata, crc.getValue(), operators);
        }
    }

    public final Contents contents;

    private final SavepointFiles files;
    private final ClassLoader loader;

    public FlinkSavepoint(Contents contents, SavepointFiles files, ClassLoader loader) {
        this.contents = contents;
        this.files = files;
        this.loader = loader;
    }

    /** The version of the format of _metadata, or 0 if that file is too short. */
    public static int versionOf(SavepointFiles files) {
        byte[] bytes = files.read(METADATA, Integer.BYTES, Integer.BYTES).bytes();
        return bytes.length == Integer.BYTES ? ByteBuffer.wrap(bytes).getInt() : 0;
    }

    /** Flink's own exceptions only wrap the one that says what is wrong. */
    public static String describe(Throwable fault) {
        return ExceptionUtils.findThrowable(fault, each -> each.getCause() == null).orElse(fault).toString();
    }

    /** The name of a stream's file in the savepoint's folder, or null if its bytes are part of _metadata. */
    public static String fileOf(StreamStateHandle stream) {
        return stream instanceof FileStateHandle file ? file.getFilePath().getName() : null;
    }

    /** The stream that begins with the serializers' snapshots. The state is canonical, or consists of RocksDB's files. */
    public static StreamStateHandle headerStreamOf(KeyedStateHandle state) {
        return state instanceof IncrementalRemoteKeyedStateHandle rocks ? rocks.getMetaDataStateHandle()
                : ((KeyGroupsStateHandle) state).getDelegateStateHandle();
    }

    /** A subtask's list and broadcast states, or null if it has none or had finished. */
    public static OperatorStateHandle operatorStateOf(OperatorSubtaskState subtask) {
        return subtask == null ? null : subtask.getManagedOperatorState().stream().findFirst().orElse(null);
    }

    public KeyedBackendSerializationProxy<Object> readHeader(KeyedStateHandle state) throws IOException {
        KeyedBackendSerializationProxy<Object> header = new KeyedBackendSerializationProxy<>(loader);
        header.read(new DataInputViewStreamWrapper(open(headerStreamOf(state))));
        return header;
    }

    /** The operator state of each subtask, in memory. An element is null as for {@link #operatorStateOf}. */
    public OperatorStateHandle[] readOperatorState(OperatorState operator) throws IOException {
        OperatorStateHandle[] loaded = new OperatorStateHandle[operator.getParallelism()];
        for (int i = 0; i < loaded.length; i++) {
            OperatorStateHandle saved = operatorStateOf(operator.getState(i));
            if (saved != null) {
                InputStream in = open(saved.getDelegateStateHandle());
                loaded[i] = new OperatorStreamStateHandle(saved.getStateNameToPartitionOffsets(),
                        new ByteStreamStateHandle(operator.getOperatorID() + "/" + i, in.readAllBytes()));
            }
        }
        return loaded;
    }

    /** The stream holds no resource, so it need not be closed. */
    public FSDataInputStream open(StreamStateHandle stream) throws IOException {
        return fileOf(stream) == null ? stream.openInputStream() : files.open(fileOf(stream));
    }

    /** A handle that Flink's readers can open. */
    @SuppressWarnings("serial")
    public StreamStateHandle readable(StreamStateHandle stream) {
        return new StreamStateHandle() {
            @Override
            public FSDataInputStream openInputStream() throws IOException {
                return open(stream);
            }

            @Override
            public Optional<byte[]> asBytesIfInMemory() {
                return Optional.empty();
            }

            @Override
            public PhysicalStateHandleID getStreamStateHandleID() {
                return stream.getStreamStateHandleID();
            }

            @Override
            public void discardState() {
                throw new UnsupportedOperationException("Flink's savepoint is never changed");
            }

            @Override
            public long getStateSize() {
                return stream.getStateSize();
            }
        };
    }
}
