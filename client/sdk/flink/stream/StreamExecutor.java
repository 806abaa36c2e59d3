package weir.flink.stream;

import java.util.concurrent.CompletableFuture;
import org.apache.flink.api.dag.Pipeline;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.DeploymentOptions;
import org.apache.flink.core.execution.JobClient;
import org.apache.flink.core.execution.PipelineExecutor;
import org.apache.flink.core.execution.PipelineExecutorFactory;
import org.apache.flink.streaming.api.graph.StreamGraph;
import weir.flink.Job;
import weir.flink.Refusal;
import weir.flink.Session;

/** Runs each DataStream job of the program on Weir. docs/internals/hosted-chains.md explains how. */
public final class StreamExecutor implements PipelineExecutorFactory, PipelineExecutor {
    public StreamExecutor() {}

    @Override
    public String getName() {
        return "weir";
    }

    @Override
    public boolean isCompatibleWith(Configuration configuration) {
        return true;
    }

    @Override
    public PipelineExecutor getExecutor(Configuration configuration) {
        return this;
    }

    @Override
    public CompletableFuture<JobClient> execute(Pipeline pipeline, Configuration configuration, ClassLoader loader) throws Exception {
        Session session = Session.get();
        if (!(pipeline instanceof StreamGraph graph)) {
            throw new Refusal("the DataSet API is not supported; use the Table API in batch mode");
        }
        if ("remote".equals(configuration.get(DeploymentOptions.TARGET))) {
            session.notice("the address of Flink's remote cluster is ignored; to choose Weir's, use `weir run -m`");
        }
        String name = JobSettings.nameOf(graph);
        if (graph.getStreamNodes().stream().noneMatch(node -> new Step(node).is("CollectSinkOperator"))) { // a query continues nothing
            session.announceJob(() -> name);
        }
        Job job = new Translation(session, graph, configuration, name).submit();
        job.expectAccumulators(Thread.currentThread().getContextClassLoader());
        return CompletableFuture.completedFuture(job);
    }
}
