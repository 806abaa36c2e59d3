package contract;

import java.io.File;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongFunction;
import java.util.function.ToLongFunction;
import org.apache.flink.api.connector.source.Boundedness;
import org.apache.flink.api.connector.source.ReaderOutput;
import org.apache.flink.api.connector.source.Source;
import org.apache.flink.api.connector.source.SourceReader;
import org.apache.flink.api.connector.source.SourceReaderContext;
import org.apache.flink.api.connector.source.SourceSplit;
import org.apache.flink.api.connector.source.SplitEnumerator;
import org.apache.flink.api.connector.source.SplitEnumeratorContext;
import org.apache.flink.core.io.InputStatus;
import org.apache.flink.core.io.SimpleVersionedSerializer;

/**
 * The numbers from 0, in splits that its readers request one by one. The file `gate` holds the number
 * of splits that may be assigned, and the source ends when all are. A reader without a split is idle, except if the
 * file PREFIX.last exists: the final watermark of the others could overtake it.
 */
record Blocks(String prefix, String gate) implements Source<Long, Blocks.Block, Long> {
    static final int COUNT = 60;
    static final int LENGTH = 50;
    private static final int LOOK_MS = 10;

    /** Its state is the next number. */
    record Block(long next) implements SourceSplit {
        @Override
        public String splitId() {
            return Long.toString(next / LENGTH);
        }
    }

    private record Numbers<T>(ToLongFunction<T> toNumber, LongFunction<T> fromNumber) implements SimpleVersionedSerializer<T> {
        @Override
        public int getVersion() {
            return 3;
        }

        @Override
        public byte[] serialize(T object) {
            return ByteBuffer.allocate(Long.BYTES).putLong(toNumber.applyAsLong(object)).array();
        }

        @Override
        public T deserialize(int version, byte[] bytes) {
            return fromNumber.apply(ByteBuffer.wrap(bytes).getLong());
        }
    }

    @Override
    public Boundedness getBoundedness() {
        return Boundedness.CONTINUOUS_UNBOUNDED;
    }

    @Override
    public SimpleVersionedSerializer<Block> getSplitSerializer() {
        return new Numbers<>(Block::next, Block::new);
    }

    @Override
    public SimpleVersionedSerializer<Long> getEnumeratorCheckpointSerializer() {
        return new Numbers<>(number -> number, number -> number);
    }

    @Override
    public SplitEnumerator<Block, Long> createEnumerator(SplitEnumeratorContext<Block> context) {
        return restoreEnumerator(context, 0L);
    }

    @Override
    public SplitEnumerator<Block, Long> restoreEnumerator(SplitEnumeratorContext<Block> context, Long assigned) {
        return new Enumerator(this, context, assigned);
    }

    @Override
    public SourceReader<Long, Block> createReader(SourceReaderContext context) {
        return new Reader(context, Trace.open(prefix, "reader", context.getIndexOfSubtask(), 0), !new File(prefix + ".last").exists());
    }

    private static final class Enumerator implements SplitEnumerator<Block, Long> {
        private final Blocks source;
        private final SplitEnumeratorContext<Block> context;
        private final Set<Integer> waiting = new LinkedHashSet<>();
        private long assigned;
        private long open;

        Enumerator(Blocks source, SplitEnumeratorContext<Block> context, long assigned) {
            this.source = source;
            this.context = context;
            this.assigned = assigned;
        }

        @Override
        public void start() {
            context.callAsync(() -> Long.parseLong(Files.readString(Path.of(source.gate))), (count, fault) -> {
                open = fault == null ? count : open;
                assign();
            }, 0, LOOK_MS);
        }

        private void assign() {
            waiting.retainAll(context.registeredReaders().keySet());
            for (Iterator<Integer> readers = waiting.iterator(); readers.hasNext() && (assigned < open || open == COUNT); readers.remove()) {
                if (assigned < open) {
                    context.assignSplit(new Block(LENGTH * assigned++), readers.next());
                } else {
                    context.signalNoMoreSplits(readers.next());
                }
            }
        }

        @Override
        public void handleSplitRequest(int subtask, String host) {
            waiting.add(subtask);
            assign();
        }

        @Override
        public void addSplitsBack(List<Block> splits, int subtask) {
            splits.forEach(split -> assigned = Math.min(assigned, split.next / LENGTH));
        }

        @Override
        public void addReader(int subtask) {}

        @Override
        public Long snapshotState(long checkpoint) {
            return assigned;
        }

        @Override
        public void close() {}
    }

    private static final class Reader implements SourceReader<Long, Block> {
        private final SourceReaderContext context;
        private final Trace trace;
        private final boolean idles;
        private final Deque<Block> blocks = new ArrayDeque<>();
        private CompletableFuture<Void> available = CompletableFuture.completedFuture(null);
        private boolean hasRequested;
        private boolean hasEnded;

        Reader(SourceReaderContext context, Trace trace, boolean idles) {
            this.idles = idles;
            this.context = context;
            this.trace = trace;
        }

        @Override
        public void start() {
            trace.add("start", context.currentParallelism());
        }

        @Override
        public InputStatus pollNext(ReaderOutput<Long> output) throws InterruptedException {
            if (!blocks.isEmpty()) {
                long number = blocks.remove().next;
                Thread.sleep(2);
                output.collect(number, number);
                if ((number + 1) % LENGTH != 0) {
                    blocks.addFirst(new Block(number + 1));
                }
                return InputStatus.MORE_AVAILABLE;
            }
            if (!hasRequested && !hasEnded) {
                hasRequested = true;
                available = new CompletableFuture<>();
                if (idles) {
                    output.markIdle();
                }
                context.sendSplitRequest();
            }
            return hasEnded ? InputStatus.END_OF_INPUT : InputStatus.NOTHING_AVAILABLE;
        }

        @Override
        public List<Block> snapshotState(long checkpoint) {
            return List.copyOf(blocks);
        }

        @Override
        public CompletableFuture<Void> isAvailable() {
            return available;
        }

        @Override
        public void addSplits(List<Block> splits) {
            splits.forEach(split -> trace.add("split", split.splitId()));
            blocks.addAll(splits);
            hasRequested = false;
            available.complete(null);
        }

        @Override
        public void notifyNoMoreSplits() {
            hasEnded = true;
            available.complete(null);
        }

        @Override
        public void close() {}
    }
}
