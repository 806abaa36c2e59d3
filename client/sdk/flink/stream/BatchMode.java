package weir.flink.stream;

import java.util.stream.Stream;
import org.apache.flink.api.java.functions.KeySelector;
import org.apache.flink.streaming.api.graph.StreamConfig;
import org.apache.flink.streaming.api.graph.StreamGraph;
import org.apache.flink.streaming.api.graph.StreamNode;
import weir.plan.SortKey;

/** In batch mode, Flink sorts the input of a keyed step by key and timestamp. The hosts do the same for the steps that are marked here. */
final class BatchMode {
    private BatchMode() {}

    /** A reduce emits at the end of its input, so only timestamps matter to it. Without them it needs no sort, and may take checkpoints. */
    private static boolean needsSort(Step step, StreamGraph graph) {
        return step.isKeyed() && step.node().getInputRequirements().containsValue(StreamConfig.InputRequirement.SORTED)
                && (!step.is("BatchGroupedReduceOperator") || graph.getStreamNodes().stream().map(Step::new).anyMatch(Step::mayAssignTimestamps));
    }

    /** The records in a sorter are in no checkpoint, so such a job takes none. */
    static boolean sorts(StreamGraph graph) {
        return graph.getStreamNodes().stream().map(Step::new).anyMatch(step -> needsSort(step, graph));
    }

    static void markSortedInputs(StreamGraph graph) {
        for (StreamNode node : graph.getStreamNodes()) {
            if (needsSort(new Step(node), graph)) {
                node.setStatePartitioners(Stream.of(node.getStatePartitioners()).map(SortKey::of).toArray(KeySelector<?, ?>[]::new));
            }
        }
    }
}
