package weir.flink.stream;

import java.io.IOException;
import java.net.URISyntaxException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.apache.flink.api.common.typeinfo.TypeInformation;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.dag.Transformation;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.graph.StreamEdge;
import org.apache.flink.streaming.api.graph.StreamGraph;
import org.apache.flink.streaming.api.graph.StreamNode;
import org.apache.flink.streaming.api.operators.AbstractStreamOperator;
import org.apache.flink.streaming.api.operators.ChainingStrategy;
import org.apache.flink.streaming.api.operators.OneInputStreamOperator;
import org.apache.flink.streaming.api.transformations.OneInputTransformation;
import org.apache.flink.streaming.api.transformations.UnionTransformation;
import org.apache.flink.streaming.runtime.streamrecord.StreamRecord;
import weir.flink.Json;
import weir.flink.Refusal;
import weir.flink.Session;
import weir.plan.Fields;
import weir.plan.Plan;

/**
 * The places where a DataStream job meets SQL (docs/internals/mixed-jobs.md). Each is a placeholder among
 * Flink's transformations. A query's placeholder reads those of its streams, so Flink finds all that a job needs.
 */
public final class TableSteps {
    /** The SQL session of a TableEnvironment. */
    public interface Tables {
        /** Runs the statement of a job after definitions that only this job sees, and returns its result. */
        Json run(String definitions, String statement, Session.Starts starts);
    }

    public sealed interface Role {
        Tables tables();
    }

    /** A stream becomes the view of this name, whose only column `element` has this type. */
    public record Output(Tables tables, String view, String elementType, Plan.TableOutput planned) implements Role {}

    /** A view with the result of TO_STREAM becomes a stream. */
    public record Input(Tables tables, Supplier<String> view, Plan.TableInput planned) implements Role {}

    /** INSERT statements join the job. */
    public record Inserts(Tables tables, Supplier<List<String>> statements) implements Role {}

    @SuppressWarnings("serial")
    private static final class Placeholder<I, O> extends AbstractStreamOperator<O> implements OneInputStreamOperator<I, O> {
        private final transient Role role;

        Placeholder(Role role) {
            this.role = role;
        }

        @Override
        public void processElement(StreamRecord<I> record) {
            throw new IllegalStateException("a placeholder is never run");
        }
    }

    private TableSteps() {}

    public static <T> Transformation<Long> output(DataStream<T> stream, Output role) {
        return place(stream.getTransformation(), "Stream to table", role, Types.LONG, stream.getParallelism());
    }

    /** The outputs are those of the streams that the query reads. Since there may be none, an unused source is added. */
    public static <T> Transformation<T> query(
            StreamExecutionEnvironment environment, List<Transformation<Long>> outputs, Role role, TypeInformation<T> type) {
        List<Transformation<Long>> inputs = new ArrayList<>(outputs);
        inputs.add(environment.fromSequence(0, 0).getTransformation());
        return place(new UnionTransformation<>(inputs), "Table to stream", role, type, environment.getParallelism());
    }

    private static <I, O> Transformation<O> place(Transformation<I> input, String name, Role role, TypeInformation<O> type, int parallelism) {
        OneInputTransformation<I, O> step = new OneInputTransformation<>(input, name, new Placeholder<>(role), type, parallelism, false);
        step.setChainingStrategy(ChainingStrategy.ALWAYS);
        return step;
    }

    /** The definitions that a job of the Table API needs to read these outputs. */
    public static String define(StreamExecutionEnvironment environment, List<Transformation<Long>> outputs, String jobName) {
        StreamGraph graph = environment.generateStreamGraph(new ArrayList<>(outputs));
        Configuration configuration = (Configuration) environment.getConfiguration();
        try {
            return new Translation(Session.get(), graph, configuration, jobName).definitions();
        } catch (IOException | ClassNotFoundException | URISyntaxException failure) {
            throw new IllegalStateException("the DataStream part of the job cannot be prepared", failure);
        }
    }

    /** Null for a step of the program. */
    static Role roleOf(StreamNode node) {
        return new Step(node).operator() instanceof Placeholder<?, ?> placeholder ? placeholder.role : null;
    }

    /** Takes SQL out of the graph, so that each Input becomes a source and each Output a sink. Returns all roles. */
    static List<Role> cut(StreamGraph graph) {
        Map<Integer, StreamNode> nodes = Fields.get(graph, "streamNodes");
        List<StreamNode> placeholders = new TreeMap<>(nodes).values().stream().filter(node -> roleOf(node) != null).toList();
        for (StreamNode node : placeholders) {
            if (roleOf(node) instanceof Output) {
                node.getOutEdges().clear();
                continue;
            }
            for (StreamEdge edge : node.getInEdges()) {
                if (graph.getSourceIDs().remove(edge.getSourceId())) {
                    nodes.remove(edge.getSourceId());
                }
            }
            node.getInEdges().clear();
            if (roleOf(node) instanceof Input) {
                graph.getSourceIDs().add(node.getId());
            } else {
                nodes.remove(node.getId());
            }
        }
        List<Role> roles = placeholders.stream().map(TableSteps::roleOf).toList();
        if (roles.stream().map(Role::tables).distinct().count() > 1) {
            throw new Refusal("a job cannot use several table environments; create one, and pass it around");
        }
        return roles;
    }
}
