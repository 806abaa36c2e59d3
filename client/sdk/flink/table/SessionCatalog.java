package weir.flink.table;

import java.util.List;
import java.util.Map;
import org.apache.flink.table.catalog.exceptions.TableNotExistException;
import org.apache.flink.table.catalog.CatalogBaseTable;
import org.apache.flink.table.catalog.CatalogDatabase;
import org.apache.flink.table.catalog.CatalogDatabaseImpl;
import org.apache.flink.table.catalog.CatalogFunction;
import org.apache.flink.table.catalog.ObjectIdentifier;
import org.apache.flink.table.catalog.ObjectPath;
import org.apache.flink.table.catalog.exceptions.DatabaseNotExistException;
import org.apache.flink.table.catalog.exceptions.FunctionNotExistException;

/** Shows one catalog of the SQL session to the Table API, and turns the API's changes into statements. */
final class SessionCatalog extends Compatibility.CatalogBase {
    private final SqlSession sql;
    private final TableWriter tables;
    private final Catalogs catalogs;

    SessionCatalog(String name, SqlSession sql, TableWriter tables, Catalogs catalogs) {
        super(name);
        this.sql = sql;
        this.tables = tables;
        this.catalogs = catalogs;
    }

    private ObjectIdentifier identify(ObjectPath path) {
        return ObjectIdentifier.of(getName(), path.getDatabaseName(), path.getObjectName());
    }

    private String pathOf(ObjectPath path) {
        return identify(path).asSerializableString();
    }

    private String pathOf(String database) {
        return new SqlSession.Database(getName(), database).path();
    }

    // --- databases ---

    @Override
    public String getDefaultDatabase() {
        return sql.list("USE CATALOG " + Names.quote(getName()) + ";\nSHOW CURRENT DATABASE").get(0);
    }

    @Override
    public List<String> listDatabases() {
        return sql.list("SHOW DATABASES FROM " + Names.quote(getName()));
    }

    @Override
    public boolean databaseExists(String database) {
        return listDatabases().contains(database);
    }

    @Override
    public CatalogDatabase getDatabase(String database) throws DatabaseNotExistException {
        if (!databaseExists(database)) {
            throw new DatabaseNotExistException(getName(), database);
        }
        return new CatalogDatabaseImpl(Map.of(), null);
    }

    @Override
    public void createDatabase(String name, CatalogDatabase database, boolean ignoresExisting) {
        sql.run("CREATE DATABASE " + (ignoresExisting ? "IF NOT EXISTS " : "") + pathOf(name));
    }

    @Override
    public void dropDatabase(String name, boolean ignoresMissing, boolean cascades) {
        sql.run("DROP DATABASE " + (ignoresMissing ? "IF EXISTS " : "") + pathOf(name) + (cascades ? " CASCADE" : ""));
    }

    // --- tables and views ---

    @Override
    public List<String> listTables(String database) {
        return sql.list("SHOW TABLES FROM " + pathOf(database));
    }

    @Override
    public List<String> listViews(String database) {
        return sql.list("SHOW VIEWS FROM " + pathOf(database));
    }

    @Override
    public boolean tableExists(ObjectPath path) {
        return databaseExists(path.getDatabaseName()) && listTables(path.getDatabaseName()).contains(path.getObjectName());
    }

    @Override
    public CatalogBaseTable getTable(ObjectPath path) throws TableNotExistException {
        if (!tableExists(path)) {
            throw new TableNotExistException(getName(), path);
        }
        return catalogs.describe(identify(path), listViews(path.getDatabaseName()).contains(path.getObjectName()));
    }

    @Override
    public void createTable(ObjectPath path, CatalogBaseTable table, boolean ignoresExisting) {
        tables.create(identify(path), table, false, ignoresExisting);
    }

    @Override
    public void dropTable(ObjectPath path, boolean ignoresMissing) {
        boolean isView = listViews(path.getDatabaseName()).contains(path.getObjectName());
        sql.run("DROP " + (isView ? "VIEW " : "TABLE ") + (ignoresMissing ? "IF EXISTS " : "") + pathOf(path));
        sql.bindings().change(path.getObjectName());
    }

    @Override
    public void renameTable(ObjectPath path, String name, boolean ignoresMissing) {
        throw Errors.unsupported("Catalog.renameTable", "use ALTER TABLE in executeSql");
    }

    @Override
    public void alterTable(ObjectPath path, CatalogBaseTable table, boolean ignoresMissing) {
        throw Errors.unsupported("Catalog.alterTable", "use ALTER TABLE in executeSql");
    }

    @Override
    public CatalogBaseTable onCreateTemporaryTable(ObjectPath path, CatalogBaseTable table) {
        if (tableExists(path)) {
            sql.bindings().change(path.getObjectName());
        }
        tables.create(identify(path), table, true, false);
        return tables.found(table);
    }

    @Override
    public void onDropTemporaryTable(ObjectPath path) {
        sql.run("DROP TEMPORARY " + (catalogs.isTemporaryView(identify(path)) ? "VIEW " : "TABLE ") + pathOf(path));
        sql.bindings().change(path.getObjectName());
    }

    // --- functions; Functions declares the temporary ones ---

    @Override
    public List<String> listFunctions(String database) {
        return sql.list("SHOW USER FUNCTIONS FROM " + pathOf(database)).stream().filter(name -> !sql.functions().isSystem(name)).toList();
    }

    @Override
    public boolean functionExists(ObjectPath path) {
        return databaseExists(path.getDatabaseName())
                && listFunctions(path.getDatabaseName()).stream().anyMatch(path.getObjectName()::equalsIgnoreCase);
    }

    @Override
    public CatalogFunction getFunction(ObjectPath path) throws FunctionNotExistException {
        if (!functionExists(path)) {
            throw new FunctionNotExistException(getName(), path);
        }
        return sql.functions().describe(pathOf(path));
    }

    @Override
    public void createFunction(ObjectPath path, CatalogFunction function, boolean ignoresExisting) {
        String body = sql.functions().body(function, path.getObjectName());
        sql.run("CREATE FUNCTION " + (ignoresExisting ? "IF NOT EXISTS " : "") + pathOf(path) + body);
    }

    @Override
    public void dropFunction(ObjectPath path, boolean ignoresMissing) {
        sql.run("DROP FUNCTION " + (ignoresMissing ? "IF EXISTS " : "") + pathOf(path));
        sql.bindings().change(path.getObjectName());
    }

    @Override
    public CatalogFunction onCreateTemporaryFunction(ObjectPath path, CatalogFunction function) {
        return function;
    }

    @Override
    public void onDropTemporaryFunction(ObjectPath path) {}
}
