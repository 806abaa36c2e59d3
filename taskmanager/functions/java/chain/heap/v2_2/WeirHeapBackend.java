package org.apache.flink.runtime.state.heap;

import java.util.HashMap;
import org.apache.flink.api.common.JobID;
import org.apache.flink.runtime.jobgraph.JobVertexID;
import org.apache.flink.runtime.query.KvStateRegistry;
import org.apache.flink.runtime.state.InternalKeyContextImpl;
import org.apache.flink.runtime.state.SnapshotExecutionType;
import org.apache.flink.runtime.state.StateBackend.KeyedStateBackendParameters;
import org.apache.flink.runtime.state.UncompressedStreamCompressionDecorator;
import org.apache.flink.runtime.state.metrics.LatencyTrackingStateConfig;
import org.apache.flink.runtime.state.metrics.SizeTrackingStateConfig;

/** Flink's heap backend with other tables. It is in Flink's package because StateTableFactory is not public. */
public abstract class WeirHeapBackend<K> extends HeapKeyedStateBackend<K> {
    public interface Tables<K> extends StateTableFactory<K> {}

    protected WeirHeapBackend(KeyedStateBackendParameters<K> given, Tables<K> tables) {
        // Nobody queries this registry, so setQueryable() has no effect, as on Flink without its query server.
        super(new KvStateRegistry().createTaskRegistry(new JobID(), new JobVertexID()),
                given.getKeySerializer(), given.getEnv().getUserCodeClassLoader().asClassLoader(), given.getEnv().getExecutionConfig(),
                given.getTtlTimeProvider(), LatencyTrackingStateConfig.disabled(), SizeTrackingStateConfig.disabled(),
                given.getCancelStreamRegistry(), UncompressedStreamCompressionDecorator.INSTANCE, new HashMap<>(), new HashMap<>(), null,
                null, null, SnapshotExecutionType.SYNCHRONOUS, tables,
                new InternalKeyContextImpl<>(given.getKeyGroupRange(), given.getNumberOfKeyGroups()));
    }
}
