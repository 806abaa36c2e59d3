package weir.host;

import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import org.apache.flink.api.common.JobID;
import org.apache.flink.metrics.Counter;
import org.apache.flink.metrics.Gauge;
import org.apache.flink.metrics.Histogram;
import org.apache.flink.metrics.Meter;
import org.apache.flink.metrics.Metric;
import org.apache.flink.runtime.clusterframework.types.ResourceID;
import org.apache.flink.runtime.executiongraph.ExecutionAttemptID;
import org.apache.flink.runtime.metrics.NoOpMetricRegistry;
import org.apache.flink.runtime.metrics.groups.AbstractMetricGroup;
import org.apache.flink.runtime.metrics.groups.TaskManagerMetricGroup;
import org.apache.flink.runtime.metrics.groups.TaskMetricGroup;

/**
 * The metrics that the program's own code registers in one subtask of a chain. As for a function,
 * their final values go to the job's log. Any thread may register one.
 */
final class ProgramMetrics extends NoOpMetricRegistry {
    /** Flink's scope of a task or operator is HOST.taskmanager.ID.JOB.NAME.SUBTASK. The program's groups follow. */
    private static final int SCOPE_NAME = 4;
    private static final int SCOPE_GROUPS = 6;

    private final Subtask subtask;
    private final Map<String, Metric> metrics = new ConcurrentSkipListMap<>();

    ProgramMetrics(Subtask subtask) {
        this.subtask = subtask;
    }

    TaskMetricGroup createGroup(JobID job, ExecutionAttemptID attempt, String chain) {
        return TaskManagerMetricGroup.createTaskManagerMetricGroup(this, "localhost", new ResourceID("weir"))
                .addJob(job, subtask.jobName()).addTask(attempt, chain);
    }

    @Override
    @SuppressWarnings("rawtypes")
    public void register(Metric metric, String name, AbstractMetricGroup group) {
        String[] scope = group.getScopeComponents();
        if (scope.length < SCOPE_GROUPS || metrics.size() >= TaskContext.METRICS_MAX || !isCalledByProgram()) {
            return;
        }
        StringBuilder label = new StringBuilder(scope[SCOPE_NAME]);
        label.append(" (").append(subtask.index() + 1).append('/').append(subtask.parallelism()).append("): metric ");
        for (int i = SCOPE_GROUPS; i < scope.length; i++) {
            label.append(scope[i]).append('.');
        }
        String key = label.append(name).toString();
        // Two operators of a chain may have the same name.
        for (int number = 2; metrics.putIfAbsent(key, metric) != null; number++) {
            key = label + "#" + number;
        }
    }

    /** Flink's operators and connectors register dozens of metrics, most of which only Flink's own tasks update. */
    private static boolean isCalledByProgram() {
        String caller = StackWalker.getInstance().walk(frames -> frames.map(StackWalker.StackFrame::getClassName)
                .dropWhile(ProgramMetrics.class.getName()::equals)
                .filter(name -> !name.startsWith("org.apache.flink.runtime.metrics.") && !name.startsWith("org.apache.flink.metrics."))
                .findFirst().orElseThrow());
        return !caller.startsWith("org.apache.flink.") && !caller.startsWith("weir.host.") && !caller.startsWith("java.");
    }

    void log() {
        metrics.forEach((label, metric) -> System.err.println(label + " = " + valueOf(metric)));
    }

    /** As in Flink, a metric that throws does not fail the job. */
    private static Object valueOf(Metric metric) {
        try {
            return switch (metric.getMetricType()) {
                case COUNTER -> ((Counter) metric).getCount();
                case METER -> ((Meter) metric).getCount();
                case HISTOGRAM -> ((Histogram) metric).getCount();
                case GAUGE -> String.valueOf(((Gauge<?>) metric).getValue());
            };
        } catch (RuntimeException fault) {
            return fault;
        }
    }
}
