package org.apache.flink.streaming.api.environment;

import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.DeploymentOptions;

/** Hides Flink's class of this name, which refuses to work under a client. Programs written for an IDE use it. */
@SuppressWarnings("try")
public class LocalStreamEnvironment extends StreamExecutionEnvironment {
    public LocalStreamEnvironment() {
        this(new Configuration());
    }

    public LocalStreamEnvironment(Configuration configuration) {
        super(new Configuration(configuration).set(DeploymentOptions.TARGET, "weir").set(DeploymentOptions.ATTACHED, true),
                Thread.currentThread().getContextClassLoader());
    }
}
