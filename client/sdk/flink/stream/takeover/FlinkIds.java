package weir.flink.stream;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.Locale;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.apache.flink.streaming.api.graph.StreamEdge;
import org.apache.flink.streaming.api.graph.StreamGraph;
import org.apache.flink.streaming.api.graph.StreamNode;
import org.apache.flink.streaming.api.graph.StreamingJobGraphGenerator;

/**
 * Finds the ids that Flink has given to a program's operators. It follows StreamGraphHasherV2, and needs the graph
 * before Weir changes it.
 *
 * <p>Without a uid, an id is a hash of the operator's position, its inputs' ids, and the number of consumers chained
 * to it. That number depends on the parallelism and the cluster's settings, which the savepoint does not record. But
 * it lists all operators, also stateless ones. So each possible number is tried, until the id is one of the savepoint.
 */
final class FlinkIds {
    private static final HexFormat HEX = HexFormat.of();

    private final StreamGraph graph;
    private final Set<String> saved;
    private final Map<Integer, byte[]> hashes = new HashMap<>();

    private FlinkIds(StreamGraph graph, Set<String> saved) {
        this.graph = graph;
        this.saved = saved;
    }

    /** For each node that the savepoint has, its id there. */
    static Map<Integer, String> match(StreamGraph graph, Set<String> saved) {
        FlinkIds ids = new FlinkIds(graph, saved);
        ids.hashAll();
        Map<Integer, String> matched = new TreeMap<>();
        ids.hashes.forEach((node, hash) -> {
            String given = String.valueOf(graph.getStreamNode(node).getUserHash()).toLowerCase(Locale.ROOT); // of setUidHash()
            matched.put(node, saved.contains(given) ? given : HEX.formatHex(hash));
        });
        matched.values().retainAll(saved);
        return matched;
    }

    private void hashAll() {
        Queue<Integer> remaining = new ArrayDeque<>(new TreeSet<>(graph.getSourceIDs()));
        Set<Integer> visited = new HashSet<>(remaining);
        while (!remaining.isEmpty()) {
            StreamNode node = graph.getStreamNode(remaining.remove());
            String uid = node.getTransformationUID();
            if (uid == null && !node.getInEdges().stream().allMatch(edge -> hashes.containsKey(edge.getSourceId()))) {
                visited.remove(node.getId()); // its last input adds it again
                continue;
            }
            hashes.put(node.getId(), uid != null ? Murmur3.hash(uid.getBytes(UTF_8)) : search(node));
            node.getOutEdges().stream().map(StreamEdge::getTargetId).filter(visited::add).forEach(remaining::add);
        }
    }

    private byte[] search(StreamNode node) {
        int chainedNow = (int) node.getOutEdges().stream()
                .filter(edge -> graph.isChainingEnabled() && StreamingJobGraphGenerator.isChainable(edge, graph)).count();
        return IntStream.concat(IntStream.of(chainedNow), IntStream.rangeClosed(0, node.getOutEdges().size()))
                .mapToObj(chained -> hashOf(node, chained)).filter(hash -> saved.contains(HEX.formatHex(hash))).findFirst()
                .orElseGet(() -> hashOf(node, chainedNow));
    }

    private byte[] hashOf(StreamNode node, int chained) {
        ByteBuffer positions = ByteBuffer.allocate((1 + chained) * Integer.BYTES).order(ByteOrder.LITTLE_ENDIAN);
        while (positions.hasRemaining()) {
            positions.putInt(hashes.size());
        }
        byte[] hash = Murmur3.hash(positions.array());
        for (StreamEdge edge : node.getInEdges()) {
            byte[] input = hashes.get(edge.getSourceId());
            for (int i = 0; i < hash.length; i++) {
                hash[i] = (byte) (hash[i] * 37 ^ input[i]);
            }
        }
        return hash;
    }
}
