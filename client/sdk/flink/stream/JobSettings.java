package weir.flink.stream;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.PipelineOptions;
import org.apache.flink.runtime.jobgraph.SavepointRestoreSettings;
import org.apache.flink.streaming.api.environment.CheckpointConfig;
import org.apache.flink.streaming.api.graph.StreamGraph;
import org.apache.flink.streaming.api.graph.StreamNode;
import weir.flink.Session;
import weir.flink.Settings;
import weir.plan.Fields;

/** Turns the settings of a DataStream job into SET statements. Those that its operators read reach them through the plan. */
final class JobSettings {
    /** Flink's default for up to 85 subtasks. Keys reach the same subtasks as in Flink only with the same number. */
    private static final int KEY_GROUPS = 128;
    private static final int JVM_MB = 768;
    private static final int PYTHON_WORKER_MB = 512;
    private static final String[] PASSED_ON = {"restart-strategy", "execution.buffer-timeout.interval", "state.savepoints.dir", "functions.",
        "job.autoscaler.", "alerts.", "record.bytes.max", "s3.", "fs.s3"};

    private static final Map<String, Integer> NAME_USES = new ConcurrentHashMap<>();

    private final Map<String, String> values = new TreeMap<>();

    private JobSettings() {}

    static String of(StreamGraph graph, Configuration configuration) {
        JobSettings settings = new JobSettings();
        Configuration withoutJars = new Configuration(configuration); // which the job needs, also those of connectors
        List.of(PipelineOptions.JARS, PipelineOptions.CLASSPATHS).forEach(withoutJars::removeConfig);
        Map<String, String> given = Settings.of(withoutJars, graph.getExecutionConfig());
        settings.allowForWorkers(graph);
        RemoteFileSystems.settings().forEach(settings::passOn);
        given.forEach(settings::passOn);
        settings.set("parallelism.default", Parallelism.ofJob(graph));
        settings.set("pipeline.max-parallelism", keyGroupsOf(graph));
        settings.addCheckpoints(graph.getCheckpointConfig());
        if (BatchMode.sorts(graph)) {
            settings.set("execution.checkpointing.interval", Duration.ZERO);
        }
        settings.addSavepoint(graph.getSavepointRestoreSettings(), SavepointFolder.find(graph));
        noticeIgnored(graph, given);
        return Session.runtimeSetting() + ";\n" + Settings.statements(Map.of(), settings.values);
    }

    /** Running jobs need different names, so Flink's default gives way to the program's own name, and a repeated name gets a number. */
    static String nameOf(StreamGraph graph) {
        Session session = Session.get();
        String program = session.jars().isEmpty() ? Path.of(session.program()).getFileName().toString() : session.mainClass().getName();
        String name = graph.getJobName().matches("Flink (Streaming|Batch) Job") ? program : graph.getJobName();
        int uses = NAME_USES.merge(name, 1, Integer::sum);
        return uses == 1 ? name : name + "-" + uses;
    }

    private void set(String key, Object value) {
        values.put(key, value instanceof Duration duration ? duration.toMillis() + " ms" : value.toString());
    }

    private void passOn(String key, String value) {
        if (key.startsWith("presto.s3.")) {
            set(key.substring("presto.".length()), value);
        }
        for (String prefix : PASSED_ON) {
            if (key.startsWith(prefix)) {
                set(key, value);
            }
        }
    }

    /** The Python operators of each subtask number share a worker, which counts towards the JVM's limit. */
    private void allowForWorkers(StreamGraph graph) {
        int workers = graph.getStreamNodes().stream().filter(node -> new Step(node).isPython()).mapToInt(StreamNode::getParallelism).max().orElse(0);
        if (workers > 0) {
            set("functions.java.memory.size", JVM_MB + (long) workers * PYTHON_WORKER_MB + " mb");
        }
    }

    /** A job of Weir has one number of key groups. An operator with a lower limit only gets its keys in other subtasks. */
    private static int keyGroupsOf(StreamGraph graph) {
        int widest = Math.max(Parallelism.ofJob(graph), graph.getStreamNodes().stream().mapToInt(StreamNode::getParallelism).max().orElse(1));
        int given = graph.getStreamNodes().stream().mapToInt(Parallelism::limitOf).max().orElse(-1);
        return given > 1 ? Math.max(given, widest) : Math.max(KEY_GROUPS, Integer.highestOneBit((widest + widest / 2) * 2 - 1));
    }

    private void addCheckpoints(CheckpointConfig config) {
        if (!config.isCheckpointingEnabled()) {
            return;
        }
        Map<String, String> given = config.toConfiguration().toMap();
        set("execution.checkpointing.interval", Duration.ofMillis(config.getCheckpointInterval()));
        for (String name : new String[] {"min-pause", "timeout", "tolerable-failed-checkpoints", "externalized-checkpoint-retention"}) {
            String key = "execution.checkpointing." + name;
            if (given.containsKey(key)) {
                set(key, given.get(key));
            }
        }
    }

    /** `ofFlink` is null unless the job starts from a savepoint of Flink (common/plan/flink_start.h). */
    private void addSavepoint(SavepointRestoreSettings settings, SavepointFolder ofFlink) {
        if (ofFlink != null) {
            set("pipeline.global-job-parameters.weir.flink-savepoint", ofFlink.path());
        } else if (settings.restoreSavepoint()) {
            set("execution.state-recovery.path", settings.getRestorePath());
            set("execution.state-recovery.ignore-unclaimed-state", settings.allowNonRestoredState());
        }
    }

    /** Weir keeps all state in one way. But with these backends, a program may rely on getting copies of its objects. */
    static boolean copiesState(StreamGraph graph) {
        return backendOf(graph).matches(".*(rocksdb|forst).*");
    }

    /** The name or class of the state backend that the program has chosen, in lower case, or "". */
    static String backendOf(StreamGraph graph) {
        Object chosen = Fields.getOrNull(graph, "stateBackend");
        Map<String, String> given = graph.getJobConfiguration().toMap();
        String name = chosen != null ? chosen.getClass().getName() : given.getOrDefault("state.backend.type", given.get("state.backend"));
        return name != null ? name.toLowerCase(Locale.ROOT) : "";
    }

    private static void noticeIgnored(StreamGraph graph, Map<String, String> given) {
        Map<String, String> checkpoints = graph.getCheckpointConfig().toConfiguration().toMap();
        if (checkpoints.containsKey("execution.checkpointing.dir") || given.containsKey("state.checkpoints.dir")) {
            Session.get().notice("the program's checkpoint directory is ignored; Weir uses its setting state.checkpoints.dir, or --state");
        }
        for (StreamNode node : graph.getStreamNodes()) {
            if (Fields.getOrNull(node.getOperatorFactory(), "watermarkStrategy") instanceof WatermarkStrategy<?> strategy
                    && strategy.getAlignmentParameters().isEnabled()) {
                Session.get().notice("watermark alignment is ignored for native sources, so one that is ahead may need more state");
            }
        }
        if (graph.getCheckpointConfig().isUnalignedCheckpointsEnabled()) {
            Session.get().notice("unaligned checkpoints are ignored; the checkpoints of a DataStream job are aligned");
        }
    }
}
