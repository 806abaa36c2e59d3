package weir.flink.stream;

import java.util.Set;
import java.util.stream.Stream;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.state.CheckpointListener;
import org.apache.flink.api.connector.sink2.SupportsWriterState;
import org.apache.flink.api.connector.source.Boundedness;
import org.apache.flink.api.connector.source.Source;
import org.apache.flink.streaming.api.checkpoint.CheckpointedFunction;
import org.apache.flink.streaming.api.graph.StreamNode;
import org.apache.flink.streaming.api.operators.AbstractUdfStreamOperator;
import org.apache.flink.streaming.api.operators.SimpleOperatorFactory;
import org.apache.flink.streaming.api.operators.SourceOperatorFactory;
import org.apache.flink.streaming.api.operators.StreamOperatorFactory;
import org.apache.flink.streaming.runtime.operators.sink.SinkWriterOperatorFactory;
import weir.plan.Fields;

/** What can be known about an operator of the program before it runs. Classes are named, since Flink moves them between packages. */
record Step(StreamNode node) {
    private static final Set<String> STATELESS = Set.of("StreamMap", "StreamFilter", "StreamFlatMap", "StreamProject", "ProcessOperator",
            "StreamSink", "StreamSource", "CoStreamMap", "CoStreamFlatMap", "CoProcessOperator", "TimestampsAndWatermarksOperator",
            "TimestampsAndWatermarksOperatorFactory", "CollectSinkOperator", "SinkWriterOperatorFactory");
    /** These have state, but all of it is keyed or belongs to their function. */
    private static final Set<String> ONLY_KEYED = Set.of("KeyedProcessOperator", "LegacyKeyedProcessOperator", "KeyedCoProcessOperator",
            "LegacyKeyedCoProcessOperator", "StreamGroupedReduceOperator", "BatchGroupedReduceOperator",
            "WindowOperator", "EvictingWindowOperator",
            "WindowOperatorFactory", "EvictingWindowOperatorFactory", "IntervalJoinOperator", "CepOperator", "CoBroadcastWithKeyedOperator",
            "CoBroadcastWithNonKeyedOperator", "AsyncWaitOperatorFactory", "CommitterOperatorFactory", "SourceOperatorFactory");
    private static final Set<String> BOUNDED_FUNCTIONS = Set.of("FromElementsFunction", "FromIteratorFunction",
            "FromSplittableIteratorFunction", "StatefulSequenceSource", "InputFormatSourceFunction");
    private static final Set<String> TIMELESS_SOURCES = Set.of("FileSource", "DataGeneratorSource", "NumberSequenceSource",
            "ContinuousFileMonitoringFunction");

    String name() {
        return node.getOperatorName();
    }

    StreamOperatorFactory<?> factory() {
        return node.getOperatorFactory();
    }

    /** The operator, or its factory if it is only created when the job runs. */
    Object operator() {
        return factory() instanceof SimpleOperatorFactory<?> simple ? simple.getOperator() : factory();
    }

    /** The function, Source or Sink that the operator runs, or null. */
    Object code() {
        if (operator() instanceof AbstractUdfStreamOperator<?, ?> operator) {
            return operator.getUserFunction();
        }
        if (factory() instanceof SinkWriterOperatorFactory<?, ?> writer) {
            return writer.getSink();
        }
        return factory() instanceof SourceOperatorFactory ? Fields.get(factory(), "source") : null;
    }

    /** The simple name of a class of Flink, or "" for anything else. */
    static String flinkNameOf(Object object) {
        return object != null && object.getClass().getName().startsWith("org.apache.flink.") ? object.getClass().getSimpleName() : "";
    }

    boolean is(String operatorClass) {
        return flinkNameOf(operator()).equals(operatorClass);
    }

    boolean isPython() {
        return operator().getClass().getName().startsWith("org.apache.flink.streaming.api.operators.python.");
    }

    boolean isKeyed() {
        return node.getStateKeySerializer() != null;
    }

    boolean isSource() {
        return node.getInEdges().isEmpty();
    }

    boolean isBounded() {
        if (code() instanceof Source<?, ?, ?> source) {
            return source.getBoundedness() == Boundedness.BOUNDED;
        }
        if (flinkNameOf(code()).equals("ContinuousFileMonitoringFunction")) {
            return Fields.get(code(), "watchType").toString().equals("PROCESS_ONCE");
        }
        return BOUNDED_FUNCTIONS.contains(flinkNameOf(code()));
    }

    boolean mayAssignTimestamps() {
        if (!isSource()) {
            return flinkNameOf(operator()).contains("TimestampsAndWatermarks");
        }
        // The strategies without an assigner are lambdas of Flink's interface.
        Object strategy = Fields.getOrNull(factory(), "watermarkStrategy");
        boolean hasAssigner = strategy != null && !strategy.getClass().getName().startsWith(WatermarkStrategy.class.getName() + "$$");
        return hasAssigner || !BOUNDED_FUNCTIONS.contains(flinkNameOf(code())) && !TIMELESS_SOURCES.contains(flinkNameOf(code()));
    }

    boolean isStateful() {
        boolean hasList = code() != null && Stream.<Class<?>>iterate(code().getClass(), type -> type != null, Class::getSuperclass)
                .flatMap(type -> Stream.of(type.getInterfaces())).anyMatch(type -> type.getSimpleName().equals("ListCheckpointed"));
        return isKeyed() || hasList || code() instanceof CheckpointedFunction || code() instanceof SupportsWriterState
                || !STATELESS.contains(flinkNameOf(operator()));
    }

    /** Union state is only declared when the operator runs, so this errs on the safe side. */
    boolean mayHaveUnionState() {
        String name = flinkNameOf(operator());
        return code() instanceof CheckpointedFunction || !STATELESS.contains(name) && !ONLY_KEYED.contains(name);
    }

    /** True if the operator publishes output when a checkpoint completes. */
    boolean commits() {
        boolean isLast = node.getOutEdges().isEmpty();
        return is("CommitterOperatorFactory") || is("GlobalCommitterOperator") || isLast && code() instanceof CheckpointListener
                || isLast && flinkNameOf(operator()).isEmpty();
    }
}
