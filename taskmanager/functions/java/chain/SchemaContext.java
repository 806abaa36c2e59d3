package weir.host;

import org.apache.flink.api.common.serialization.DeserializationSchema;
import org.apache.flink.api.common.serialization.SerializationSchema;
import org.apache.flink.metrics.MetricGroup;
import org.apache.flink.util.UserCodeClassLoader;

/** What the schemas of a native connector get when they are opened. */
record SchemaContext(Chain chain) implements DeserializationSchema.InitializationContext, SerializationSchema.InitializationContext {
    @Override
    public MetricGroup getMetricGroup() {
        return chain.task.getEnvironment().getMetricGroup();
    }

    @Override
    public UserCodeClassLoader getUserCodeClassLoader() {
        return chain.task.getEnvironment().getUserCodeClassLoader();
    }
}
