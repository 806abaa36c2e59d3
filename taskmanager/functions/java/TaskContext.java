package weir.host;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.File;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentSkipListMap;
import org.apache.flink.api.common.ExecutionConfig;
import org.apache.flink.api.common.JobID;
import org.apache.flink.api.common.JobInfo;
import org.apache.flink.api.common.JobInfoImpl;
import org.apache.flink.api.common.TaskInfoImpl;
import org.apache.flink.api.common.externalresource.ExternalResourceInfo;
import org.apache.flink.api.common.functions.RuntimeContext;
import org.apache.flink.api.common.functions.util.RuntimeUDFContext;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.metrics.Counter;
import org.apache.flink.metrics.Gauge;
import org.apache.flink.metrics.Histogram;
import org.apache.flink.metrics.Meter;
import org.apache.flink.metrics.MetricGroup;
import org.apache.flink.metrics.SimpleCounter;
import org.apache.flink.metrics.groups.OperatorIOMetricGroup;
import org.apache.flink.metrics.groups.OperatorMetricGroup;
import org.apache.flink.metrics.groups.UnregisteredMetricsGroup;
import org.apache.flink.table.functions.FunctionContext;

/**
 * What a function's method open gets. The function's metrics go to the job's log when it is closed.
 * As in Flink, it wraps a RuntimeContext, which some functions take out by reflection.
 */
final class TaskContext extends FunctionContext {
    static final int METRICS_MAX = 100;

    private final Call call;
    private final Map<String, Gauge<?>> metrics;

    private TaskContext(Call call, RuntimeContext runtime, Map<String, Gauge<?>> metrics) {
        super(runtime);
        this.call = call;
        this.metrics = metrics;
    }

    /** Reads the rest of OPEN. */
    static TaskContext read(In in, Call call) {
        String job = in.text();
        int subtask = in.i32();
        int parallelism = in.i32();
        in.text();
        Configuration parameters = new Configuration();
        in.list(parameter -> Map.entry(parameter.text(), parameter.text()))
                .forEach(parameter -> parameters.setString(parameter.getKey(), parameter.getValue()));
        ExecutionConfig config = new ExecutionConfig();
        config.setGlobalJobParameters(parameters);
        Map<String, Gauge<?>> metrics = new ConcurrentSkipListMap<>();
        // OPEN does not tell the job's id, so all subtasks derive the same one from its name.
        JobInfo info = new JobInfoImpl(new JobID(UUID.nameUUIDFromBytes(job.getBytes(UTF_8)).getMostSignificantBits(), 0), job);
        RuntimeContext runtime = new RuntimeUDFContext(info, new TaskInfoImpl(job, parallelism, subtask, parallelism, 0), call.loader(), config,
                new HashMap<>(), new HashMap<>(), new Group(metrics, ""));
        return new TaskContext(call, runtime, metrics);
    }

    @Override
    public File getCachedFile(String name) {
        throw new Refusal("it asks for the cached file %s, but Weir has no such cache; put the file into the jar, or allow its folder "
                + "with functions.paths", name);
    }

    @Override
    public Set<ExternalResourceInfo> getExternalResourceInfos(String name) {
        return Set.of();
    }

    void logMetrics() {
        metrics.forEach((name, metric) -> System.err.println(call.name() + ": metric " + name + " = " + metric.getValue()));
    }

    private static final class Group extends UnregisteredMetricsGroup implements OperatorMetricGroup {
        private final Map<String, Gauge<?>> metrics;
        private final String prefix;

        Group(Map<String, Gauge<?>> metrics, String prefix) {
            this.metrics = metrics;
            this.prefix = prefix;
        }

        private <T> T register(String name, T metric, Gauge<?> value) {
            if (metrics.size() < METRICS_MAX) {
                metrics.putIfAbsent(name, value);
            }
            return metric;
        }

        @Override
        public OperatorIOMetricGroup getIOMetricGroup() {
            return createOperatorIOMetricGroup();
        }

        @Override
        public Counter counter(String name) {
            return counter(name, new SimpleCounter());
        }

        @Override
        public <C extends Counter> C counter(String name, C counter) {
            return register(prefix + name, counter, counter::getCount);
        }

        @Override
        public <T, G extends Gauge<T>> G gauge(String name, G gauge) {
            return register(prefix + name, gauge, gauge);
        }

        @Override
        public <M extends Meter> M meter(String name, M meter) {
            return register(prefix + name, meter, meter::getCount);
        }

        @Override
        public <H extends Histogram> H histogram(String name, H histogram) {
            return register(prefix + name, histogram, histogram::getCount);
        }

        @Override
        public MetricGroup addGroup(String name) {
            return new Group(metrics, prefix + name + ".");
        }

        @Override
        public MetricGroup addGroup(String key, String value) {
            return new Group(metrics, prefix + key + "." + value + ".");
        }
    }
}
