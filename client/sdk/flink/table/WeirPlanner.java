package weir.flink.table;

import java.time.ZoneId;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.apache.flink.api.dag.Transformation;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.table.api.ExplainDetail;
import org.apache.flink.table.api.ExplainFormat;
import org.apache.flink.table.api.PlanReference;
import org.apache.flink.table.api.TableException;
import org.apache.flink.table.catalog.ContextResolvedTable;
import org.apache.flink.table.delegation.InternalPlan;
import org.apache.flink.table.delegation.Parser;
import org.apache.flink.table.delegation.Planner;
import org.apache.flink.table.delegation.PlannerFactory;
import org.apache.flink.table.operations.CollectModifyOperation;
import org.apache.flink.table.operations.ModifyOperation;
import org.apache.flink.table.operations.Operation;
import org.apache.flink.table.operations.QueryOperation;
import org.apache.flink.table.operations.SinkModifyOperation;
import org.apache.flink.table.types.DataType;
import weir.flink.Job;
import weir.flink.Json;
import weir.flink.Session;

/** Stands where Flink's planner would. It writes the program's operations as SQL, and submits that to Weir. */
public final class WeirPlanner implements Planner {
    private final PlannerFactory.Context context;
    private final SqlSession sql;
    private final Streams streams;
    private final QueryWriter queries;
    private final Statements statements;
    private final WeirParser parser;

    WeirPlanner(PlannerFactory.Context context) {
        this.context = context;
        sql = new SqlSession(context);
        streams = new Streams(sql, context);
        queries = new QueryWriter(sql, streams);
        Catalogs catalogs = new Catalogs(sql, queries.tables());
        catalogs.install(context.getCatalogManager());
        statements = new Statements(sql, catalogs, context);
        parser = new WeirParser(sql, statements);
    }

    /** PyFlink calls this method of Flink's own planner. */
    public StreamExecutionEnvironment getExecEnv() {
        return ((WeirExecutor) context.getExecutor()).environment();
    }

    @Override
    public Parser getParser() {
        return parser;
    }

    /** Submits a job of the Table API already, because programs expect the errors of a query from this call. */
    @Override
    public List<Transformation<?>> translate(List<ModifyOperation> operations) {
        if (operations.isEmpty()) {
            throw Errors.invalid("the statement set is empty; add an INSERT to it");
        }
        if (isCalledBy("isAppendOnlyTable")) {
            throw new TableException("Table is not an append-only table"); // makes to_pandas apply retractions
        }
        synchronized (sql) {
            if (isCalledBy("attachAsDataStream")) {
                List<String> inserts = writeEach(operations);
                reportSinks(operations);
                return List.of(streams.attach(inserts, asOneStatement(inserts)));
            }
            if (TableStream.isOne(operations.get(0))) {
                return List.of(streams.write(operations.get(0), queries.write(operations.get(0).getChild())));
            }
            Job job = operations.get(0) instanceof CollectModifyOperation collect ? select(collect) : insert(operations);
            return Collections.nCopies(operations.size(), new WeirExecutor.Submitted(job));
        }
    }

    private static boolean isCalledBy(String method) {
        return StackWalker.getInstance().walk(frames -> frames.anyMatch(
                frame -> frame.getMethodName().equals(method) && frame.getClassName().startsWith("org.apache.flink.")));
    }

    private Job select(CollectModifyOperation collect) {
        DataType type = StreamTable.withoutLegacyTypes(collect.getChild().getResolvedSchema().toSourceRowDataType(),
                context.getCatalogManager().getDataTypeFactory());
        JsonRows.check(type.getLogicalType());
        ZoneId zone = context.getTableConfig().getLocalTimeZone();
        String query = new JsonRows(zone).keepInstants(queries.write(collect.getChild()), collect.getChild().getResolvedSchema());
        String definitions = streams.definitionsFor(query, () -> null);
        Session.get().step("SELECT", Session.Placement.NATIVE, "");
        Job job = new Job(Session.get(), sql.runQuery(definitions, query, !isCalledBy("collectAsPandasDataFrame")));
        collect.setConsumedDataType(type);
        collect.setSelectResultProvider(new SelectResult(job, type, zone, context.getClassLoader()));
        return job;
    }

    /** The name that Flink and Weir give a job without pipeline.name. */
    private String defaultNameOf(List<ModifyOperation> operations) {
        return "insert-into_" + String.join(",", operations.stream().map(operation -> ((SinkModifyOperation) operation).getContextResolvedTable())
                .map(sink -> sink.isAnonymous() ? queries.tables().nameOf(sink).replace("`", "") : sink.getIdentifier().asSummaryString()).toList());
    }

    private static List<String> sinksOf(List<ModifyOperation> operations) {
        List<String> sinks = new ArrayList<>();
        for (ModifyOperation operation : operations) {
            ContextResolvedTable sink = ((SinkModifyOperation) operation).getContextResolvedTable();
            sinks.add(sink.isAnonymous() ? "a " + sink.getTable().getOptions().get("connector") + " table"
                    : sink.getIdentifier().getObjectName());
        }
        return sinks;
    }

    /** Returns their names. */
    private static List<String> reportSinks(List<ModifyOperation> operations) {
        List<String> sinks = sinksOf(operations);
        sinks.forEach(sink -> Session.get().step("INSERT INTO " + sink, Session.Placement.NATIVE, ""));
        return sinks;
    }

    private Job insert(List<ModifyOperation> operations) {
        String statement = asOneStatement(writeEach(operations));
        // EXPLAIN does not take this statement, so it cannot tell which streams the query reads.
        if (streams.readsAny() && operations.get(0) instanceof WeirParser.SqlInsert insert
                && insert.outline.get("kind").text().equals("CREATE_TABLE")) {
            throw Errors.unsupported("CREATE TABLE AS in an environment that reads a DataStream", "create the table, and then INSERT INTO it");
        }
        Supplier<String> name = () -> sql.nextJobName(sinksOf(operations), defaultNameOf(operations));
        Session.get().announceJob(name);
        String definitions = streams.definitionsFor(statement, name);
        Json result = sql.runJob(definitions, statement, reportSinks(operations));
        if (operations.get(0) instanceof WeirParser.SqlInsert insert) {
            statements.mirror(insert.outline); // CREATE TEMPORARY TABLE AS
        }
        return new Job(Session.get(), result);
    }

    private List<String> writeEach(List<? extends Operation> operations) {
        List<String> inserts = new ArrayList<>();
        for (Operation operation : operations) {
            if (operation instanceof WeirParser.SqlInsert insert) {
                Optional.ofNullable((SqlText) insert.getChild()).map(this::checked).ifPresent(inserts::add);
            } else if (operation instanceof SinkModifyOperation insert) {
                inserts.add(Session.get().mark() + queries.tables().insert(insert));
            } else {
                throw Errors.invalid("expected a query or an INSERT, but got " + operation.asSummaryString());
            }
        }
        return inserts;
    }

    private static String asOneStatement(List<String> inserts) {
        return inserts.size() == 1 ? inserts.get(0) : "EXECUTE STATEMENT SET BEGIN\n" + String.join("\n;\n", inserts) + "\n;\nEND";
    }

    private String checked(SqlText insert) {
        sql.bindings().check(insert.text(), insert.since());
        if (!insert.database().equals(sql.database())) {
            throw Errors.unsupported("a change of the current database between addInsertSql and execute", "use qualified names instead");
        }
        return insert.text();
    }

    @Override
    public String explain(List<Operation> operations, ExplainFormat format, ExplainDetail... details) {
        synchronized (sql) {
            String statement = operations.get(0) instanceof QueryOperation query ? queries.write(query) : asOneStatement(writeEach(operations));
            String asked = Arrays.stream(details).map(ExplainDetail::name).collect(Collectors.joining(", "));
            return sql.ask("EXPLAIN " + asked + "\n" + statement).get("rows").items().get(0).get("result").text();
        }
    }

    @Override
    public InternalPlan loadPlan(PlanReference reference) {
        throw refusePlans();
    }

    @Override
    public InternalPlan compilePlan(List<ModifyOperation> operations) {
        throw refusePlans();
    }

    @Override
    public List<Transformation<?>> translatePlan(InternalPlan plan) {
        throw refusePlans();
    }

    @Override
    public String explainPlan(InternalPlan plan, ExplainDetail... details) {
        throw refusePlans();
    }

    private static TableException refusePlans() {
        return Errors.unsupported("a compiled plan", "execute the statement itself, and change the job with `weir release`");
    }
}
