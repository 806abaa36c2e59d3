package weir.flink.stream;

import org.apache.flink.runtime.jobgraph.JobType;
import org.apache.flink.streaming.api.graph.GlobalStreamExchangeMode;
import org.apache.flink.streaming.api.graph.StreamEdge;
import org.apache.flink.streaming.api.graph.StreamGraph;
import org.apache.flink.streaming.api.graph.StreamNode;
import org.apache.flink.streaming.api.operators.CoordinatedOperatorFactory;
import org.apache.flink.streaming.runtime.partitioner.ForwardForUnspecifiedPartitioner;
import org.apache.flink.streaming.runtime.partitioner.ForwardPartitioner;
import org.apache.flink.streaming.runtime.partitioner.RebalancePartitioner;
import org.apache.flink.streaming.runtime.partitioner.RescalePartitioner;
import weir.flink.Session;
import weir.plan.Fields;

/**
 * Decides which operators follow the job's parallelism, which keep their own, and which follow a table.
 * Different kinds are never chained, even where their numbers are equal. So a job has the same chains
 * and operator ids at every parallelism, and can be rescaled without uid().
 */
final class Parallelism {
    private enum Kind { OF_JOB, OWN, OF_TABLE }

    private Parallelism() {}

    static int ofJob(StreamGraph graph) {
        return Session.get().parallelism().orElse(Math.max(graph.getExecutionConfig().getParallelism(), 1));
    }

    /** As in Flink, a parallelism that the program sets overrides -p. */
    static boolean isFixed(StreamGraph graph, StreamNode node) {
        Kind kind = kindOf(graph, node);
        return kind == Kind.OWN || kind == Kind.OF_JOB && node.getParallelism() != ofJob(graph);
    }

    /** The maximum parallelism, or -1. */
    static int limitOf(StreamNode node) {
        return Fields.get(node, "maxParallelism");
    }

    private static Kind kindOf(StreamGraph graph, StreamNode node) {
        TableSteps.Role role = TableSteps.roleOf(node);
        boolean isConfigured = Fields.get(node, "parallelismConfigured");
        if (role instanceof TableSteps.Input) {
            return Kind.OF_TABLE;
        }
        if (role instanceof TableSteps.Output || new Step(node).name().equals("Timestamps/Watermarks") && !isConfigured) {
            // These copy the parallelism of their input.
            StreamNode input = graph.getSourceVertex(node.getInEdges().get(0));
            return input.getParallelism() == node.getParallelism() ? kindOf(graph, input) : Kind.OF_JOB;
        }
        return limitOf(node) == 1 || isConfigured ? Kind.OWN : Kind.OF_JOB;
    }

    /** All subtasks must restart with their coordinator. An edge from another chain ensures that. */
    private static boolean hasOwnCoordinator(StreamNode node) {
        return node.getOperatorFactory() instanceof CoordinatedOperatorFactory && !new Step(node).is("CollectSinkOperator");
    }

    static void settleEdges(StreamGraph graph) {
        BatchMode.markSortedInputs(graph);
        graph.setDynamic(false);
        graph.setJobType(JobType.STREAMING);
        graph.setGlobalStreamExchangeMode(GlobalStreamExchangeMode.ALL_EDGES_PIPELINED);
        for (StreamNode node : graph.getStreamNodes()) {
            for (StreamEdge edge : node.getOutEdges()) {
                StreamNode target = graph.getTargetVertex(edge);
                if (edge.getPartitioner() instanceof ForwardForUnspecifiedPartitioner) {
                    // Batch mode leaves this choice to Flink's scheduler.
                    boolean isEven = node.getParallelism() == target.getParallelism();
                    edge.setPartitioner(isEven ? new ForwardPartitioner<>() : new RebalancePartitioner<>());
                }
                boolean beginsChain = kindOf(graph, node) != kindOf(graph, target) || hasOwnCoordinator(target);
                if (edge.getPartitioner() instanceof ForwardPartitioner && beginsChain) {
                    // Between equal numbers of subtasks, this sends each record where forward() would.
                    edge.setPartitioner(new RescalePartitioner<>());
                }
            }
        }
    }
}
