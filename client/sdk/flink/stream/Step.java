package weir.flink.stream;

import java.util.Set;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.connector.source.Boundedness;
import org.apache.flink.api.connector.source.Source;
import org.apache.flink.streaming.api.graph.StreamNode;
import org.apache.flink.streaming.api.operators.StreamOperatorFactory;
import weir.plan.Fields;
import weir.plan.Operators;

/** What can be known about an operator of the program before it runs. Classes are named, since Flink moves them between packages. */
record Step(StreamNode node) {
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
        return Operators.operator(node);
    }

    /** The function, Source or Sink that the operator runs, or null. */
    Object code() {
        return Operators.code(node);
    }

    /** The simple name of a class of Flink, or "" for anything else. */
    static String flinkNameOf(Object object) {
        return Operators.flinkNameOf(object);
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
        return Operators.isStateful(node);
    }

    boolean mayHaveUnionState() {
        return Operators.mayHaveUnionState(node);
    }

    boolean commits() {
        return Operators.commits(node, Thread.currentThread().getContextClassLoader());
    }
}
