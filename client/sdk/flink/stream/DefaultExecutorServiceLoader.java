package org.apache.flink.core.execution;

import java.util.stream.Stream;
import org.apache.flink.configuration.Configuration;
import weir.flink.Refusal;

/** Hides Flink's class of this name, through which every DataStream job finds its executor. */
public class DefaultExecutorServiceLoader implements PipelineExecutorServiceLoader {
    public DefaultExecutorServiceLoader() {}

    @Override
    public PipelineExecutorFactory getExecutorFactory(Configuration configuration) {
        throw new Refusal("DataStream jobs are not supported; write the job with the Table API or in SQL");
    }

    @Override
    public Stream<String> getExecutorNames() {
        return Stream.empty();
    }
}
