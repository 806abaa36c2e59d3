package org.apache.flink.runtime.minicluster;

import weir.flink.Refusal;

/** Hides Flink's class of this name, so that no job can run on Flink by accident. */
public class MiniCluster {
    public MiniCluster(MiniClusterConfiguration configuration) {
        throw new Refusal("the program starts a Flink MiniCluster; use getExecutionEnvironment(), and `weir run --local`");
    }
}
