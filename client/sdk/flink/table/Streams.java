package weir.flink.table;

import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.dag.Transformation;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.table.catalog.ResolvedSchema;
import org.apache.flink.table.catalog.UniqueConstraint;
import org.apache.flink.table.connector.ChangelogMode;
import org.apache.flink.table.delegation.PlannerFactory;
import org.apache.flink.table.operations.ModifyOperation;
import org.apache.flink.table.operations.QueryOperation;
import org.apache.flink.types.RowKind;
import weir.flink.Json;
import weir.flink.Session;
import weir.flink.stream.TableSteps;

/** The DataStreams that one TableEnvironment reads and writes (docs/internals/mixed-jobs.md). */
final class Streams implements TableSteps.Tables {
    private final SqlSession sql;
    private final PlannerFactory.Context context;
    /** The query for each operation that reads a stream. */
    private final Map<QueryOperation, String> queries = new IdentityHashMap<>();
    /** By the name of the view of their elements, which is also the uid of their FROM_STREAM. */
    private final Map<String, Transformation<Long>> outputs = new LinkedHashMap<>();

    Streams(SqlSession sql, PlannerFactory.Context context) {
        this.sql = sql;
        this.context = context;
    }

    private StreamExecutionEnvironment environment() {
        return ((WeirExecutor) context.getExecutor()).environment();
    }

    private static String pathOf(String view) {
        return "default_catalog.default_database." + Names.quote(view);
    }

    /** Until a job replaces it, the view of the stream's elements only has their type. */
    String read(QueryOperation operation, ExpressionWriter expressions) {
        if (!queries.containsKey(operation)) {
            StreamTable table = StreamTable.of(operation, expressions);
            String view = sql.newHiddenName("stream");
            sql.run("CREATE TEMPORARY VIEW " + pathOf(view) + " AS SELECT CAST(NULL AS " + table.elementType() + ") AS `element`");
            outputs.put(view, TableSteps.output(table.stream(), new TableSteps.Output(this, pathOf(view), table.elementType(), table.planned())));
            queries.put(operation, table.query(pathOf(view), view));
        }
        return queries.get(operation);
    }

    /** The stream of a query's result. As in Flink, a query that does not fit its stream is refused now. */
    Transformation<?> write(ModifyOperation operation, String query) {
        TableStream stream = TableStream.of(operation, sql.describe(query));
        if (stream.takesUpdates()) {
            sql.keepEveryUpdate();
        }
        String view = pathOf(sql.newHiddenName("table"));
        sql.run("CREATE TEMPORARY VIEW " + view + " AS " + stream.query(query));
        TableSteps.Input role = new TableSteps.Input(this, unlessChanged(query, view), stream.planned());
        return TableSteps.query(environment(), outputsIn("SELECT * FROM " + view), role, stream.type());
    }

    /** Makes INSERT statements a part of the environment's next job. */
    Transformation<?> attach(List<String> inserts, String asOneStatement) {
        SqlSession.Database database = sql.database();
        Supplier<List<String>> checked = unlessChanged(asOneStatement, inserts);
        TableSteps.Inserts role = new TableSteps.Inserts(this, () -> {
            if (!database.equals(sql.database())) {
                throw Errors.unsupported("a change of the current database between attachAsDataStream and execute", "use qualified names instead");
            }
            return checked.get();
        });
        return TableSteps.query(environment(), outputsIn(asOneStatement), role, Types.VOID);
    }

    private <T> Supplier<T> unlessChanged(String text, T value) {
        long since = sql.bindings().now();
        return () -> {
            sql.bindings().check(text, since);
            return value;
        };
    }

    boolean readsAny() {
        return !outputs.isEmpty();
    }

    /** What a statement needs before it can run as a job. Empty if it reads no stream. */
    String definitionsFor(String statement, Supplier<String> jobName) {
        List<Transformation<Long>> read = readsAny() ? outputsIn(statement) : List.of();
        if (read.isEmpty()) {
            return "";
        }
        environment().configure(context.getTableConfig().getConfiguration());
        return TableSteps.define(environment(), read, jobName.get());
    }

    private List<Transformation<Long>> outputsIn(String statement) {
        Json plan = Json.parse(sql.ask("EXPLAIN JSON\n" + statement).get("rows").items().get(0).get("result").text());
        Set<String> uids = plan.get("nodes").items().stream().map(node -> node.get("uid").text()).collect(Collectors.toSet());
        return outputs.keySet().stream().filter(uids::contains).map(outputs::get).toList();
    }

    @Override
    public Json run(String definitions, String statement, Session.Starts starts) {
        return sql.run(definitions, statement, starts);
    }

    /** The arguments that FROM_STREAM and TO_STREAM share. */
    static String changeArguments(ChangelogMode mode, ResolvedSchema schema) {
        String changes = mode.containsOnly(RowKind.INSERT) ? "inserts"
                : mode.contains(RowKind.UPDATE_AFTER) && !mode.contains(RowKind.UPDATE_BEFORE) ? "upserts" : "all";
        return ", changes => '" + changes + "'" + descriptor("primary_key", schema.getPrimaryKey().map(UniqueConstraint::getColumns).orElse(List.of()));
    }

    static String descriptor(String argument, List<String> columns) {
        return columns.isEmpty() ? "" : ", " + argument + " => DESCRIPTOR(" + Names.quoteAll(columns) + ")";
    }
}
