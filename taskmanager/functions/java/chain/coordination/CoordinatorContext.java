package weir.host;

import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.apache.flink.api.common.JobID;
import org.apache.flink.metrics.groups.OperatorCoordinatorMetricGroup;
import org.apache.flink.metrics.groups.UnregisteredMetricsGroup;
import org.apache.flink.runtime.executiongraph.ExecutionAttemptID;
import org.apache.flink.runtime.executiongraph.ExecutionGraphID;
import org.apache.flink.runtime.jobgraph.JobVertexID;
import org.apache.flink.runtime.jobgraph.OperatorID;
import org.apache.flink.runtime.messages.Acknowledge;
import org.apache.flink.runtime.metrics.groups.InternalOperatorCoordinatorMetricGroup;
import org.apache.flink.runtime.operators.coordination.CoordinatorStore;
import org.apache.flink.runtime.operators.coordination.CoordinatorStoreImpl;
import org.apache.flink.runtime.operators.coordination.OperatorCoordinator;
import org.apache.flink.runtime.operators.coordination.OperatorEvent;
import org.apache.flink.runtime.scheduler.strategy.ExecutionVertexID;

/** What Flink's JobManager gives to an OperatorCoordinator. */
final class CoordinatorContext {
    /** Sources align their watermarks through this. The first subtasks of all chains share a slot, and so this JVM. */
    private static final CoordinatorStore STORE = new CoordinatorStoreImpl();

    private CoordinatorContext() {}

    static OperatorCoordinator.Context of(Chain chain, OperatorID operator) {
        OperatorCoordinatorMetricGroup metrics = new InternalOperatorCoordinatorMetricGroup(new UnregisteredMetricsGroup());
        return ChainTask.implement(OperatorCoordinator.Context.class, (method, arguments) -> switch (method.getName()) {
            case "getJobID" -> JobID.fromHexString(chain.subtask.jobId());
            case "getOperatorId" -> operator;
            case "metricGroup" -> metrics;
            case "currentParallelism" -> chain.subtask.parallelism();
            case "getUserCodeClassloader" -> chain.loader;
            case "getCoordinatorStore" -> STORE;
            case "isConcurrentExecutionAttemptsSupported" -> false;
            case "getCheckpointCoordinator" -> null;
            case "failJob" -> {
                chain.task.fail((Throwable) arguments[0]);
                yield null;
            }
            default -> throw new Refusal("its coordinator calls Context.%s, which Weir does not provide", method.getName());
        });
    }

    /** An event counts as received at once. If it were lost, the coordinator would restart with its subtasks. */
    static OperatorCoordinator.SubtaskGateway gateway(int subtask, int attempt, Consumer<OperatorEvent> send) {
        ExecutionAttemptID execution = new ExecutionAttemptID(new ExecutionGraphID(), new ExecutionVertexID(new JobVertexID(), subtask), attempt);
        return new OperatorCoordinator.SubtaskGateway() {
            @Override
            public CompletableFuture<Acknowledge> sendEvent(OperatorEvent event) {
                send.accept(event);
                return CompletableFuture.completedFuture(Acknowledge.get());
            }

            @Override
            public ExecutionAttemptID getExecution() {
                return execution;
            }

            @Override
            public int getSubtask() {
                return subtask;
            }
        };
    }
}
