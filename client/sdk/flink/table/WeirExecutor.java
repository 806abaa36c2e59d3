package weir.flink.table;

import java.util.List;
import java.util.concurrent.ExecutionException;
import org.apache.flink.api.common.JobExecutionResult;
import org.apache.flink.api.common.typeinfo.BasicTypeInfo;
import org.apache.flink.api.dag.Pipeline;
import org.apache.flink.api.dag.Transformation;
import org.apache.flink.configuration.ReadableConfig;
import org.apache.flink.core.execution.JobClient;
import org.apache.flink.core.execution.JobStatusHook;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.table.delegation.Executor;
import weir.flink.Job;

/** Hands the jobs that {@link WeirPlanner} has submitted back to the TableEnvironment. */
record WeirExecutor(StreamExecutionEnvironment environment) implements Executor {
    /** Carries a job through the calls that would build and submit a Flink job. */
    static final class Submitted extends Transformation<Void> implements Pipeline {
        private final Job job;

        Submitted(Job job) {
            super("Weir job", BasicTypeInfo.VOID_TYPE_INFO, 1);
            this.job = job;
        }

        @Override
        protected List<Transformation<?>> getTransitivePredecessorsInternal() {
            return List.of(this);
        }

        @Override
        public List<Transformation<?>> getInputs() {
            return List.of();
        }
    }

    @Override
    public ReadableConfig getConfiguration() {
        return environment.getConfiguration();
    }

    @Override
    public Pipeline createPipeline(List<Transformation<?>> transformations, ReadableConfig configuration, String name) {
        return (Submitted) transformations.get(0);
    }

    @Override
    public Pipeline createPipeline(List<Transformation<?>> transformations, ReadableConfig configuration, String name,
            List<JobStatusHook> hooks) {
        return createPipeline(transformations, configuration, name);
    }

    @Override
    public JobExecutionResult execute(Pipeline pipeline) throws InterruptedException, ExecutionException {
        return executeAsync(pipeline).getJobExecutionResult().get();
    }

    @Override
    public JobClient executeAsync(Pipeline pipeline) {
        return ((Submitted) pipeline).job;
    }

    @Override
    public boolean isCheckpointingEnabled() {
        return environment.getCheckpointConfig().isCheckpointingEnabled();
    }
}
