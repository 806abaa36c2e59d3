package weir.flink.table;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.ExecutionOptions;
import org.apache.flink.table.api.DataTypes;
import org.apache.flink.table.api.ResultKind;
import org.apache.flink.table.api.ValidationException;
import org.apache.flink.table.api.internal.TableResultImpl;
import org.apache.flink.table.api.internal.TableResultInternal;
import org.apache.flink.table.api.internal.TableResultUtils;
import org.apache.flink.table.catalog.ObjectIdentifier;
import org.apache.flink.table.catalog.ResolvedSchema;
import org.apache.flink.table.catalog.UnresolvedIdentifier;
import org.apache.flink.table.delegation.PlannerFactory;
import org.apache.flink.table.types.DataType;
import org.apache.flink.types.Row;
import weir.flink.Json;
import weir.flink.Settings;

/** Executes the statements of executeSql that start no job, and lets the Table API see what they have changed. */
final class Statements {
    private final SqlSession sql;
    private final Catalogs catalogs;
    private final PlannerFactory.Context context;

    Statements(SqlSession sql, Catalogs catalogs, PlannerFactory.Context context) {
        this.sql = sql;
        this.catalogs = catalogs;
        this.context = context;
    }

    /** client/flink/statement_outline.h describes the outline. */
    TableResultInternal execute(Json outline) {
        String kind = outline.get("kind").text();
        String text = outline.get("text").text();
        if (kind.equals("RESET") || (kind.equals("SET") && !outline.get("key").isNull())) {
            configure(outline.get("key").text(), outline.get("value").text());
            return TableResultImpl.TABLE_RESULT_OK;
        }
        if (kind.equals("ADD_JAR") && !Settings.isNeeded(outline.get("subject").text())) {
            return TableResultImpl.TABLE_RESULT_OK;
        }
        if (kind.equals("CREATE_FUNCTION") || kind.equals("ALTER_FUNCTION")) {
            sql.functions().addJars();
        }
        if (kind.equals("CREATE_TABLE") || kind.equals("CREATE_CATALOG")) {
            sql.functions().addConnectorJars();
        }
        if (kind.equals("SHOW") && outline.get("subject").text().endsWith("FUNCTIONS")) {
            sql.functions().declareAll();
        }
        if (kind.equals("CREATE_VIEW") || kind.equals("EXPLAIN")) {
            sql.bindings().check(text, sql.bindings().now());
        }
        boolean isQuestion = Set.of("SHOW", "DESCRIBE", "EXPLAIN").contains(kind);
        boolean redefines = redefines(outline);
        Json result = isQuestion ? sql.ask(text) : sql.run(text);
        if (redefines) {
            sql.bindings().change(pathOf(outline.get("path")).getObjectName());
        }
        mirror(outline);
        if (!result.get("savepoint").isNull()) {
            return TableResultUtils.buildStringArrayResult("savepoint path", new String[] {result.get("savepoint").text()});
        }
        return "ROWS".equals(result.get("kind").text()) ? tableOf(result, kind) : TableResultImpl.TABLE_RESULT_OK;
    }

    /** The TableConfig is the one place of settings, so that both ways of changing them agree. */
    private void configure(String key, String value) {
        Configuration configuration = context.getTableConfig().getConfiguration();
        Configuration before = configuration.clone();
        for (String old : key != null ? Set.of(key) : before.keySet()) {
            if (!old.equals(ExecutionOptions.RUNTIME_MODE.key()) || key != null) {
                configuration.removeKey(old);
            }
        }
        if (value != null) {
            configuration.setString(key, value);
        }
        try {
            sql.ask("SET");
        } catch (ValidationException refused) {
            configuration.keySet().forEach(configuration::removeKey);
            configuration.addAll(before);
            throw refused;
        }
    }

    ObjectIdentifier pathOf(Json parts) {
        return context.getCatalogManager().qualifyIdentifier(UnresolvedIdentifier.of(parts.texts()));
    }

    /** True if the statement changes what an existing name means. */
    private boolean redefines(Json outline) {
        return switch (outline.get("kind").text()) {
            case "ALTER_TABLE", "ALTER_VIEW", "DROP_TABLE", "DROP_VIEW", "ALTER_FUNCTION", "DROP_FUNCTION" -> true;
            case "CREATE_TABLE", "CREATE_VIEW" -> outline.get("replaces").isTrue() || hidesPermanent(outline);
            default -> false;
        };
    }

    private boolean hidesPermanent(Json outline) {
        ObjectIdentifier path = pathOf(outline.get("path"));
        return outline.get("temporary").isTrue() && !catalogs.isTemporary(path)
                && context.getCatalogManager().getCatalog(path.getCatalogName()).filter(found -> found.tableExists(path.toObjectPath())).isPresent();
    }

    void mirror(Json outline) {
        String kind = outline.get("kind").text();
        Json parts = outline.get("path");
        switch (kind) {
            case "USE", "USE_CATALOG" -> sql.adoptDatabase();
            case "CREATE_CATALOG" -> catalogs.add(parts.texts().get(0));
            case "DROP_CATALOG" -> catalogs.remove(parts.texts().get(0));
            case "ALTER_TABLE", "ALTER_VIEW" -> mirrorAlter(pathOf(parts), outline.get("other").texts());
            default -> {
                if (outline.get("temporary").isTrue()) {
                    mirrorTemporary(kind, pathOf(parts), outline.get("system").isTrue());
                }
            }
        }
    }

    private void mirrorAlter(ObjectIdentifier path, List<String> newName) {
        if (catalogs.isTemporary(path)) {
            boolean isView = catalogs.isTemporaryView(path);
            catalogs.removeTemporary(path);
            String name = newName.isEmpty() ? path.getObjectName() : newName.get(newName.size() - 1);
            catalogs.addTemporary(ObjectIdentifier.of(path.getCatalogName(), path.getDatabaseName(), name), isView);
        }
    }

    private void mirrorTemporary(String kind, ObjectIdentifier path, boolean isSystem) {
        switch (kind) {
            case "CREATE_TABLE", "CREATE_VIEW" -> catalogs.addTemporary(path, kind.equals("CREATE_VIEW"));
            case "DROP_TABLE", "DROP_VIEW" -> catalogs.removeTemporary(path);
            case "CREATE_FUNCTION", "ALTER_FUNCTION" -> sql.functions().mirror(path, isSystem,
                    sql.functions().describe(isSystem ? Names.quote(path.getObjectName()) : path.asSerializableString()));
            case "DROP_FUNCTION" -> sql.functions().mirror(path, isSystem, null);
            default -> { }
        }
    }

    /** All of Weir's columns are strings, while Flink's DESCRIBE has a BOOLEAN. */
    private static TableResultInternal tableOf(Json result, String kind) {
        String[] names = result.get("columns").items().stream().map(column -> column.get("name").text()).toArray(String[]::new);
        DataType[] types = Arrays.stream(names).map(name -> name.equals("null") ? DataTypes.BOOLEAN() : DataTypes.STRING()).toArray(DataType[]::new);
        List<Object[]> rows = new ArrayList<>();
        for (Json row : result.get("rows").items()) {
            Object[] cells = Arrays.stream(names)
                    .map(name -> name.equals("null") ? Boolean.valueOf(row.get(name).text()) : row.get(name).text()).toArray();
            if (!String.valueOf(cells[0]).startsWith(Names.HIDDEN)) {
                rows.add(cells);
            }
        }
        if (kind.equals("EXPLAIN")) {
            return TableResultImpl.builder().resultKind(ResultKind.SUCCESS_WITH_CONTENT).schema(ResolvedSchema.physical(names, types))
                    .data(rows.stream().map(Row::of).toList()).build();
        }
        return TableResultUtils.buildTableResult(names, types, rows.toArray(new Object[0][]));
    }
}
