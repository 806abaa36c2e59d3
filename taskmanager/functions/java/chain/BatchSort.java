package weir.host;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.apache.flink.api.common.typeutils.TypeSerializer;
import org.apache.flink.api.java.functions.KeySelector;
import org.apache.flink.api.java.typeutils.runtime.EitherSerializer;
import org.apache.flink.runtime.checkpoint.SubTaskInitializationMetricsBuilder;
import org.apache.flink.runtime.execution.Environment;
import org.apache.flink.runtime.memory.MemoryManager;
import org.apache.flink.runtime.state.ttl.TtlTimeProvider;
import org.apache.flink.streaming.api.graph.StreamConfig;
import org.apache.flink.streaming.api.operators.StreamTaskStateInitializer;
import org.apache.flink.streaming.api.operators.StreamTaskStateInitializerImpl;
import org.apache.flink.streaming.api.operators.sort.SortingDataInput;
import org.apache.flink.streaming.api.operators.sorted.state.BatchExecutionInternalTimeServiceManager;
import org.apache.flink.streaming.api.operators.sorted.state.BatchExecutionStateBackend;
import org.apache.flink.streaming.api.watermark.Watermark;
import org.apache.flink.streaming.runtime.io.DataInputStatus;
import org.apache.flink.streaming.runtime.io.PushingAsyncDataInput.DataOutput;
import org.apache.flink.streaming.runtime.io.StreamTaskInput;
import org.apache.flink.streaming.runtime.streamrecord.StreamRecord;
import org.apache.flink.streaming.runtime.tasks.StreamTaskCancellationContext;
import org.apache.flink.streaming.runtime.watermarkstatus.WatermarkStatus;
import org.apache.flink.types.Either;
import org.apache.flink.util.function.ThrowingConsumer;
import weir.plan.SortKey;

/**
 * Sorts the keyed inputs of an operator in batch mode, by key and timestamp. Flink's sorter does that, and spills
 * to the host's folder. The operator gets its records when all inputs have ended, one key after the other.
 */
final class BatchSort implements AutoCloseable {
    /** Shared by the subtasks of a chain, since all may run in one JVM. This memory is outside the heap. */
    private static final long CHAIN_BYTES = 32 << 20;
    private static final long SUBTASK_BYTES_MIN = 1 << 20;

    private final Chain chain;
    /** Of the first and the second input. One is null if that input is missing, or is a broadcast. */
    private final List<KeySelector<Object, Object>> selectors = new ArrayList<>();
    private final MemoryManager memory;
    private final SortingDataInput<Object, Object> sorter;
    /** What the sorter reads next, or null for the end of the input. */
    private StreamRecord<Object> next;

    @SuppressWarnings("unchecked")
    BatchSort(Chain chain, StreamConfig config, int inputs) {
        if (chain.subtask.takesCheckpoints()) {
            throw new Refusal("it sorts its input in batch mode, which no checkpoint can store; run the job without checkpoints, or in streaming mode");
        }
        this.chain = chain;
        for (int input = 0; input < inputs; input++) {
            selectors.add(config.getStatePartitioner(input, chain.loader) instanceof SortKey<?, ?> key ? (KeySelector<Object, Object>) key : null);
        }
        memory = MemoryManager.create(Math.max(SUBTASK_BYTES_MIN, CHAIN_BYTES / chain.subtask.parallelism()), MemoryManager.DEFAULT_PAGE_SIZE);
        TypeSerializer<?> either = new EitherSerializer<>(config.getTypeSerializerIn(0, chain.loader), config.getTypeSerializerIn(inputs - 1, chain.loader));
        Environment environment = chain.task.getEnvironment();
        sorter = new SortingDataInput<>(unsorted(), (TypeSerializer<Object>) either, config.getStateKeySerializer(chain.loader),
                value -> selectors.get(inputOf(value)).getKey(valueOf(value)), memory, environment.getIOManager(), false, 1,
                environment.getJobConfiguration(), chain.task, environment.getExecutionConfig());
    }

    static boolean isNeeded(StreamConfig config, ClassLoader loader) {
        return config.getStatePartitioner(0, loader) instanceof SortKey;
    }

    /** The state backend and timers that rely on sorted input. They keep only the current key. */
    static StreamTaskStateInitializer stateInitializer(Environment environment) {
        return new StreamTaskStateInitializerImpl(environment, new BatchExecutionStateBackend(), new SubTaskInitializationMetricsBuilder(System.currentTimeMillis()),
                TtlTimeProvider.DEFAULT, BatchExecutionInternalTimeServiceManager::create, StreamTaskCancellationContext.alwaysRunning());
    }

    private static int inputOf(Object either) {
        return ((Either<?, ?>) either).isLeft() ? 0 : 1;
    }

    private static Object valueOf(Object either) {
        Either<?, ?> typed = (Either<?, ?>) either;
        return typed.isLeft() ? typed.left() : typed.right();
    }

    @SuppressWarnings("unchecked")
    private StreamTaskInput<Object> unsorted() {
        return ChainTask.implement(StreamTaskInput.class, (method, arguments) -> {
            if (!method.getName().equals("emitNext")) {
                return null; // the sorter only closes its input
            }
            if (next != null) {
                ((DataOutput<Object>) arguments[0]).emitRecord(next);
            }
            return next != null ? DataInputStatus.MORE_AVAILABLE : DataInputStatus.END_OF_DATA;
        });
    }

    boolean sorts(int input) {
        return selectors.get(input) != null;
    }

    /** Takes the place of the operator's input. Event time stands still until the input has ended. */
    Receiver collector(int input) {
        return recordsOnly(record -> {
            next = record.replace(input == 0 ? Either.Left(record.getValue()) : Either.Right(record.getValue()));
            sorter.emitNext(null);
        });
    }

    /** Passes all records to the operator's inputs. */
    void emitAll(IntFunction<Receiver> inputs) throws Exception {
        Receiver[] receivers = IntStream.range(0, selectors.size()).mapToObj(inputs).toArray(Receiver[]::new);
        Receiver router = recordsOnly(record -> {
            Object either = record.getValue();
            receivers[inputOf(either)].record(record.replace(valueOf(either)));
        });
        Fanout output = new Fanout(List.of(new Fanout.Branch(null, null, router)), chain.engine);
        next = null;
        while (sorter.emitNext(output) == DataInputStatus.MORE_AVAILABLE) {
            chain.afterRecord();
        }
    }

    private static Receiver recordsOnly(ThrowingConsumer<StreamRecord<Object>, Exception> consumer) {
        return new Receiver() {
            @Override
            public void record(StreamRecord<Object> record) throws Exception {
                consumer.accept(record);
            }

            @Override
            public void watermark(Watermark watermark) {}

            @Override
            public void status(WatermarkStatus status) {}
        };
    }

    @Override
    public void close() throws IOException {
        try {
            sorter.close();
        } finally {
            memory.shutdown();
        }
    }
}
