package weir.flink.stream;

import java.util.List;
import java.util.Map;
import org.apache.flink.streaming.api.graph.StreamGraph;
import org.apache.flink.streaming.api.graph.StreamGraphHasherV2;
import org.apache.flink.util.StringUtils;
import weir.flink.Json;
import weir.flink.Session;

/** The job or savepoint that a new job continues, if any. A connector that was hosted there must stay hosted to keep its state. */
final class Predecessor {
    private static final String NATIVE_SINCE_0_15 = "properties\\.(client\\.dns|sasl\\.(oauthbearer|login|client|kerberos))\\..*";

    private final String jobName;
    /** Null until it is needed. */
    private Json steps;

    /** The name is null for a query, which continues nothing. */
    Predecessor(String jobName) {
        this.jobName = jobName;
    }

    private void fetch() {
        if (steps == null) {
            steps = Session.get().call("predecessor", Map.of("name", jobName));
        }
    }

    /** True if it has read one of these hosted Sources in only one subtask. */
    boolean hasSingleReader(List<Step> sources, StreamGraph graph) {
        if (jobName == null) {
            return false;
        }
        fetch();
        return steps.get("oldCluster").isTrue() || steps.get("hosted").items().stream().noneMatch(hosted -> hosted.get("id").text().endsWith(Readers.MARK))
                && sources.stream().anyMatch(source -> hosts(source, graph, ""));
    }

    /** Throws if a Kafka connector must not become this table of that name. */
    void checkNative(Step step, StreamGraph graph, NativeTable table, String name) throws NativeTable.Unfit {
        if (jobName == null) {
            return;
        }
        fetch();
        // An older cluster cannot tell how a job runs its connectors, so there they run as its own client would choose.
        boolean wasNative = table.options().keySet().stream().noneMatch(key -> key.matches(NATIVE_SINCE_0_15))
                && !table.options().getOrDefault("properties.sasl.mechanism", "").equals("AWS_MSK_IAM");
        NativeTable.require(wasNative || !steps.get("oldCluster").isTrue(), "its properties need a cluster of Weir 0.15.0");
        NativeTable.require(!hosts(step, graph, name), "the state that it continues is that of a hosted connector");
    }

    /** Without a uid, an operator's id depends on which connectors are replaced, so its name must do. */
    private boolean hosts(Step step, StreamGraph graph, String table) {
        if (steps.get("hosted").items().isEmpty()) {
            return false;
        }
        if (step.node().getTransformationUID() != null) {
            byte[] id = new StreamGraphHasherV2().traverseStreamGraphAndGenerateHashes(graph).get(step.node().getId());
            return has("id", StringUtils.byteToHexString(id));
        }
        boolean isAmbiguous = graph.getStreamNodes().stream().filter(node -> node.getOperatorName().equals(step.name())).count() > 1;
        return has("name", Translation.shorten(step.name())) && !(isAmbiguous && steps.get("tables").texts().contains(table));
    }

    private boolean has(String member, String value) {
        return steps.get("hosted").items().stream().anyMatch(hosted -> hosted.get(member).text().equals(value));
    }
}
