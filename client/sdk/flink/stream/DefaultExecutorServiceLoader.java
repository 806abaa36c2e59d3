package org.apache.flink.core.execution;

import java.util.stream.Stream;
import org.apache.flink.configuration.Configuration;
import weir.flink.stream.StreamExecutor;

/** Hides Flink's class of this name, through which every DataStream job finds its executor. */
public class DefaultExecutorServiceLoader implements PipelineExecutorServiceLoader {
    public DefaultExecutorServiceLoader() {}

    @Override
    public PipelineExecutorFactory getExecutorFactory(Configuration configuration) {
        return new StreamExecutor();
    }

    @Override
    public Stream<String> getExecutorNames() {
        return Stream.of(new StreamExecutor().getName());
    }
}
