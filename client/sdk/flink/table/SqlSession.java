package weir.flink.table;

import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.flink.api.common.RuntimeExecutionMode;
import org.apache.flink.configuration.ExecutionOptions;
import org.apache.flink.table.api.TableConfig;
import org.apache.flink.table.api.config.ExecutionConfigOptions;
import org.apache.flink.table.api.config.TableConfigOptions;
import org.apache.flink.table.catalog.ObjectIdentifier;
import org.apache.flink.table.catalog.ResolvedSchema;
import org.apache.flink.table.delegation.PlannerFactory;
import weir.flink.Json;
import weir.flink.Refusal;
import weir.flink.Session;
import weir.flink.Settings;
import weir.plan.Fields;

/**
 * The SQL session on Weir that belongs to one TableEnvironment. Weir holds the definitions. Before each
 * statement, this class sends what the program has changed by calling methods since the last one:
 * settings, the current database and registered functions.
 */
final class SqlSession {
    record Database(String catalog, String name) {
        String path() {
            return Names.quote(catalog) + "." + Names.quote(name);
        }
    }

    private static final String QUESTION = Names.quote(Names.HIDDEN + "question");
    private static final String TIME_ZONE = TableConfigOptions.LOCAL_TIME_ZONE.key();
    private static final String JOB_NAME = "pipeline.name";
    private static final String EVERY_UPDATE = "table.exec.emit.every-update";

    /** Running jobs need different names, so a name that the program has used before gets a number, as in a script. */
    private static final Map<String, List<String>> JOB_NAMES = new HashMap<>();

    private final Session session = Session.get();
    private final PlannerFactory.Context context;
    private final Bindings bindings = new Bindings();
    private final Functions functions;
    private String state = "";
    private Map<String, String> settings = Map.of();
    private Database database = new Database("default_catalog", "default_database");
    private int hiddenNames;
    private String numberedName; // of the job that is being submitted, or null
    private boolean programSeesUpdates;

    SqlSession(PlannerFactory.Context context) {
        this.context = context;
        this.functions = new Functions(this, context);
    }

    Bindings bindings() {
        return bindings;
    }

    Functions functions() {
        return functions;
    }

    /** The current database, as the program sees it. */
    Database database() {
        return new Database(context.getCatalogManager().getCurrentCatalog(), context.getCatalogManager().getCurrentDatabase());
    }

    synchronized String newHiddenName(String stem) {
        return Names.HIDDEN + stem + "_" + ++hiddenNames;
    }

    /** Runs statements, and returns the result of the last one. If they need a job's definitions, the session forgets both. */
    synchronized Json run(String definitions, String statements, Session.Starts starts) {
        prepare(statements);
        return send(definitions + statements, starts, definitions.isEmpty());
    }

    /** Runs a statement that starts a job. Its sinks decide the job's name, unless pipeline.name is set. */
    synchronized Json runJob(String definitions, String statement, List<String> sinks) {
        String stem = wantedSettings().getOrDefault(JOB_NAME, sinks.toString());
        synchronized (JOB_NAMES) {
            List<String> earlier = JOB_NAMES.computeIfAbsent(stem, key -> new ArrayList<>());
            numberedName = earlier.isEmpty() ? null : nextJobName(sinks, null);
            try {
                Json result = run(definitions, statement, Session.Starts.JOB);
                earlier.add(result.get("jobName").text());
                return result;
            } finally {
                numberedName = null;
            }
        }
    }

    /** The name that runJob would give a job with these sinks. */
    synchronized String nextJobName(List<String> sinks, String byDefault) {
        Map<String, String> wanted = wantedSettings();
        synchronized (JOB_NAMES) {
            List<String> earlier = JOB_NAMES.getOrDefault(wanted.getOrDefault(JOB_NAME, sinks.toString()), List.of());
            return earlier.isEmpty() ? wanted.getOrDefault(JOB_NAME, byDefault) : earlier.get(0) + "-" + (earlier.size() + 1);
        }
    }

    /** From now on, jobs emit each update that Flink would, since the program's code may react to any of them. */
    synchronized void keepEveryUpdate() {
        programSeesUpdates = true;
    }

    /** Starts a query whose rows the program reads, with every update if it sees them one by one. */
    synchronized Json runQuery(String definitions, String query, boolean seesUpdates) {
        boolean before = programSeesUpdates;
        programSeesUpdates |= seesUpdates;
        try {
            return run(definitions, query, Session.Starts.QUERY);
        } finally {
            programSeesUpdates = before;
        }
    }

    Json run(String statements) {
        return run("", statements, Session.Starts.NOTHING);
    }

    /** Like run, but the session forgets the statements. They must have no other effect. */
    synchronized Json ask(String statements) {
        prepare(statements);
        return send(statements, Session.Starts.NOTHING, false);
    }

    /** The first column of the answer to a SHOW, without hidden names. */
    List<String> list(String statements) {
        return ask(statements).get("rows").items().stream().map(row -> cellsOf(row).get(0).text())
                .filter(name -> !name.startsWith(Names.HIDDEN)).toList();
    }

    /** The cells of a result's row, which follow its kind. */
    static List<Json> cellsOf(Json row) {
        return row.members().values().stream().skip(1).toList();
    }

    ResolvedSchema describe(ObjectIdentifier name) {
        return readSchema(ask("DESCRIBE " + name.asSerializableString()));
    }

    ResolvedSchema describe(String query) {
        return readSchema(ask("CREATE TEMPORARY VIEW " + QUESTION + " AS\n" + query + "\n;\nDESCRIBE " + QUESTION));
    }

    private ResolvedSchema readSchema(Json described) {
        return SqlTypes.readSchema(described.get("rows").items(), context.getClassLoader());
    }

    /** Makes the program's current database that of the session, after a statement has changed the latter. */
    synchronized void adoptDatabase() {
        database = new Database(current("CATALOG"), current("DATABASE"));
        Fields.set(context.getCatalogManager(), "currentCatalogName", database.catalog());
        Fields.set(context.getCatalogManager(), "currentDatabaseName", database.name());
    }

    private String current(String what) {
        return cellsOf(send("SHOW CURRENT " + what, Session.Starts.NOTHING, false).get("rows").items().get(0)).get(0).text();
    }

    private void prepare(String statements) {
        Map<String, String> wanted = wantedSettings();
        if (!wanted.equals(settings)) {
            define(Settings.statements(settings, wanted));
            settings = wanted;
        }
        if (!database().equals(database) && database().name() != null) {
            define("USE " + database().path());
            database = database();
        }
        functions.declareFor(statements);
    }

    private Map<String, String> wantedSettings() {
        TableConfig config = context.getTableConfig();
        Map<String, String> wanted = Settings.of(((WeirExecutor) context.getExecutor()).environment());
        wanted.putAll(Settings.of(config.getConfiguration()));
        ZoneId zone = config.getLocalTimeZone();
        if (wanted.containsKey(TIME_ZONE) || !zone.normalized().equals(ZoneOffset.UTC)) {
            wanted.put(TIME_ZONE, zone.getId()); // Flink's default is the zone of the program's machine
        }
        if (programSeesUpdates && config.get(ExecutionOptions.RUNTIME_MODE) == RuntimeExecutionMode.STREAMING) {
            boolean hasMiniBatch = Boolean.parseBoolean(wanted.get(ExecutionConfigOptions.TABLE_EXEC_MINIBATCH_ENABLED.key()));
            wanted.putIfAbsent(EVERY_UPDATE, String.valueOf(!hasMiniBatch));
        }
        if (numberedName != null) {
            wanted.put(JOB_NAME, numberedName);
        }
        return wanted;
    }

    /** Runs statements without sending anything before them. */
    synchronized void define(String statements) {
        send(statements, Session.Starts.NOTHING, true);
    }

    private Json send(String statements, Session.Starts starts, boolean keeps) {
        try {
            Json answer = session.execute(state, session.mark() + statements, starts);
            String kind = answer.get("result").get("kind").text();
            if (keeps && !"ROWS".equals(kind) && !"STOP".equals(kind)) { // a recorded script must have only definitions
                state = answer.get("session").text();
            }
            return answer.get("result");
        } catch (Refusal refusal) {
            throw Errors.invalid(refusal);
        }
    }
}
