package weir.host;

import java.util.Map;
import java.util.NavigableMap;
import org.apache.flink.streaming.api.operators.StreamOperator;
import weir.plan.Fields;

/**
 * Unblocks Flink's global committer. It commits checkpoints in order, each when all subtasks have
 * reported it. Before 0.15.0 spare subtasks reported none, so a restored committer would wait forever.
 */
final class GlobalCommits {
    private GlobalCommits() {}

    /** Subtasks report in order. Once all have reported a checkpoint, no report of an earlier one can follow. */
    static void skipMissingReports(StreamOperator<?> operator) {
        String name = operator.getClass().getName();
        if (!name.startsWith("org.apache.flink.streaming.") || !name.endsWith(".GlobalCommitterOperator")) {
            return;
        }
        NavigableMap<Long, ?> pending = Fields.get(Fields.get(operator, "committableCollector"), "checkpointCommittables");
        boolean isOvertaken = false;
        for (Object checkpoint : pending.descendingMap().values()) {
            int reports = Fields.<Map<?, ?>>get(checkpoint, "subtasksCommittableManagers").size();
            if (isOvertaken) {
                Fields.set(checkpoint, "numberOfSubtasks", reports);
            }
            isOvertaken |= reports == Fields.<Integer>get(checkpoint, "numberOfSubtasks");
        }
    }
}
