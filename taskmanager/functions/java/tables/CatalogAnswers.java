package weir.host;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Collectors;
import org.apache.flink.table.api.Schema;
import org.apache.flink.table.catalog.Catalog;
import org.apache.flink.table.catalog.CatalogBaseTable;
import org.apache.flink.table.catalog.CatalogDatabaseImpl;
import org.apache.flink.table.catalog.CatalogTable;
import org.apache.flink.table.catalog.ObjectPath;
import org.apache.flink.table.expressions.Expression;
import org.apache.flink.table.expressions.ResolvedExpression;
import org.apache.flink.table.expressions.SqlCallExpression;
import org.apache.flink.table.factories.FactoryUtil;
import org.apache.flink.table.types.AbstractDataType;
import org.apache.flink.table.types.DataType;
import org.apache.flink.table.types.UnresolvedDataType;
import org.apache.flink.table.types.logical.LogicalType;
import org.apache.flink.table.types.logical.utils.LogicalTypeChecks;
import weir.plan.RecordType;

/** Answers the planner's questions about a catalog, as common/catalog/catalog_answer.h encodes them. No answer has a table's options. */
final class CatalogAnswers {
    private static final String PRESENT = "+";
    private static final String ABSENT = "-";

    private CatalogAnswers() {}

    static Catalog open(TableRequest request) {
        Catalog catalog = FactoryUtil.createCatalog(request.catalog(), request.catalogOptions(), request.settings(), request.loader());
        catalog.open();
        return catalog;
    }

    static String answer(TableRequest request) throws Exception {
        Catalog catalog = open(request);
        try {
            return answer(catalog, request);
        } finally {
            catalog.close();
        }
    }

    private static String answer(Catalog catalog, TableRequest request) throws Exception {
        ObjectPath path = request.identifier().toObjectPath();
        String database = request.database();
        String name = path.getObjectName();
        switch (request.text("kind")) {
            case "databases":
                return list(catalog.listDatabases());
            case "tables":
                return catalog.databaseExists(database) ? list(catalog.listTables(database)) : ABSENT;
            case "shape":
                return exists(catalog, path) ? PRESENT + describe(name, catalog.getTable(path), request) : PRESENT;
            case "identity":
                return exists(catalog, path) ? PRESENT + entry('T', name, identify(catalog.getTable(path))) : PRESENT;
            case "create database":
                catalog.createDatabase(database, new CatalogDatabaseImpl(Map.of(), null), true);
                return PRESENT;
            case "create table":
                catalog.createTable(path, TableDefinition.declared(request), true);
                return PRESENT;
            case "drop table":
                String identity = request.text("identity");
                if (exists(catalog, path) && (identity.isEmpty() || identity.equals(identify(catalog.getTable(path))))) {
                    catalog.dropTable(path, true);
                }
                return PRESENT;
            default:
                throw new Refusal("the Java host does not know the request \"%s\"; upgrade the TaskManager", request.text("kind"));
        }
    }

    private static boolean exists(Catalog catalog, ObjectPath path) {
        return catalog.databaseExists(path.getDatabaseName()) && catalog.tableExists(path);
    }

    /** Flink's catalogs give tables no id, so only a table with other columns counts as another one. */
    private static String identify(CatalogBaseTable table) {
        return UUID.nameUUIDFromBytes(table.getUnresolvedSchema().getColumns().toString().getBytes(UTF_8)).toString();
    }

    private static String list(List<String> names) {
        return PRESENT + names.stream().map(name -> entry('T', name, "")).collect(Collectors.joining());
    }

    private static String entry(char kind, String name, String text) {
        return kind + "" + name.getBytes(UTF_8).length + ":" + name + text.getBytes(UTF_8).length + ":" + text;
    }

    private static String describe(String name, CatalogBaseTable found, TableRequest request) {
        try {
            if (!(found instanceof CatalogTable table)) {
                throw new Refusal("it is a view, and Weir reads only the tables of a JAR's catalog; define it with CREATE TEMPORARY VIEW");
            }
            return entry('T', name, statementOf(table, request));
        } catch (Refusal unreadable) {
            return entry('U', name, unreadable.getMessage());
        }
    }

    private static String statementOf(CatalogTable table, TableRequest request) {
        Schema schema = table.getUnresolvedSchema();
        List<String> parts = new ArrayList<>();
        StringBuilder notices = new StringBuilder();
        for (Schema.UnresolvedColumn column : schema.getColumns()) {
            String name = quote(column.getName());
            if (column instanceof Schema.UnresolvedPhysicalColumn physical) {
                LogicalType type = resolve(physical.getDataType(), request).getLogicalType();
                if (LogicalTypeChecks.hasNested(type, RecordType::hasNanoseconds)) {
                    notices.append("-- the column ").append(name.replace('\n', ' ')).append(" keeps microseconds, not nanoseconds\n");
                }
                parts.add(name + " " + textOf(type) + (type.isNullable() ? "" : " NOT NULL"));
            } else if (column instanceof Schema.UnresolvedMetadataColumn metadata) {
                String key = metadata.getMetadataKey() == null ? "" : " FROM '" + metadata.getMetadataKey().replace("'", "''") + "'";
                parts.add(name + " " + textOf(resolve(metadata.getDataType(), request).getLogicalType()) + " METADATA" + key
                        + (metadata.isVirtual() ? " VIRTUAL" : ""));
            } else {
                parts.add(name + " AS " + textOf(((Schema.UnresolvedComputedColumn) column).getExpression()));
            }
        }
        schema.getWatermarkSpecs().forEach(spec -> parts.add("WATERMARK FOR " + quote(spec.getColumnName()) + " AS " + textOf(spec.getWatermarkExpression())));
        schema.getPrimaryKey().ifPresent(key -> parts.add("PRIMARY KEY " + quoteAll(key.getColumnNames()) + " NOT ENFORCED"));
        return notices + "CREATE TABLE found (" + String.join(", ", parts) + ")"
                + (table.isPartitioned() ? " PARTITIONED BY " + quoteAll(table.getPartitionKeys()) : "");
    }

    static DataType resolve(AbstractDataType<?> type, TableRequest request) {
        return type instanceof UnresolvedDataType unresolved ? unresolved.toDataType(new TypeFactory(request.loader())) : (DataType) type;
    }

    /** Weir's nullable type for the values. */
    private static String textOf(LogicalType type) {
        SqlType kept = SqlType.of(type);
        List<String> parts = type.getChildren().stream().map(CatalogAnswers::textOf).collect(Collectors.toList());
        for (int i = 0; kept.id() == SqlType.ROW && i < parts.size(); i++) {
            parts.set(i, quote(kept.parts().get(i).name()) + " " + parts.get(i));
        }
        return switch (type.getTypeRoot()) {
            case ROW, ARRAY, MAP, MULTISET -> type.getTypeRoot() + "<" + String.join(", ", parts) + ">";
            case RAW, STRUCTURED_TYPE -> throw new Refusal("it has a column of the type %s, which Weir does not have", type.asSummaryString());
            case CHAR, BINARY -> type.copy(true).asSerializableString();
            default -> kept.toFlink(false).asSerializableString();
        };
    }

    private static String textOf(Expression expression) {
        if (expression instanceof SqlCallExpression sql) {
            return sql.getSqlExpression();
        }
        return expression instanceof ResolvedExpression resolved ? resolved.asSerializableString() : expression.asSummaryString();
    }

    private static String quote(String name) {
        return "`" + name.replace("`", "``") + "`";
    }

    private static String quoteAll(List<String> names) {
        return names.stream().map(CatalogAnswers::quote).collect(Collectors.joining(", ", "(", ")"));
    }
}
