package weir.flink.stream;

import java.util.Map;
import org.apache.flink.streaming.api.graph.StreamGraph;
import org.apache.flink.streaming.api.graph.StreamGraphHasherV2;
import org.apache.flink.util.StringUtils;
import weir.flink.Json;
import weir.flink.Session;

/** The job or savepoint that a new job continues, if any. A connector that was hosted there must stay hosted to keep its state. */
final class Predecessor {
    private final String jobName;
    /** Null until it is needed. */
    private Json steps;

    /** The name is null for a query, which continues nothing. */
    Predecessor(String jobName) {
        this.jobName = jobName;
    }

    /**
     * Without a uid, an operator's id depends on which connectors are replaced, so its name must do.
     * `table` is the name that the connector would have as a native one.
     */
    boolean hosts(Step step, StreamGraph graph, String table) {
        if (jobName == null) {
            return false;
        }
        if (steps == null) {
            steps = Session.get().call("predecessor", Map.of("name", jobName));
        }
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
