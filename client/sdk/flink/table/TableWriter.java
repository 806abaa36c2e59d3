package weir.flink.table;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.apache.flink.table.catalog.WatermarkSpec;
import org.apache.flink.table.catalog.CatalogBaseTable;
import org.apache.flink.table.catalog.CatalogView;
import org.apache.flink.table.catalog.Column;
import org.apache.flink.table.catalog.ContextResolvedTable;
import org.apache.flink.table.catalog.ObjectIdentifier;
import org.apache.flink.table.catalog.QueryOperationCatalogView;
import org.apache.flink.table.catalog.ResolvedCatalogBaseTable;
import org.apache.flink.table.catalog.ResolvedCatalogTable;
import org.apache.flink.table.catalog.ResolvedSchema;
import org.apache.flink.table.operations.SinkModifyOperation;
import weir.flink.Session;

/** Writes the statements that create and fill the tables of the Table API. */
final class TableWriter {
    private final SqlSession sql;
    private final QueryWriter queries;
    private final ExpressionWriter expressions;
    private final Map<ObjectIdentifier, String> anonymous = new HashMap<>();

    /** When the program has looked each named table up, in the time of {@link Bindings}. */
    private final Map<CatalogBaseTable, Long> foundAt = new IdentityHashMap<>();

    TableWriter(SqlSession sql, QueryWriter queries, ExpressionWriter expressions) {
        this.sql = sql;
        this.queries = queries;
        this.expressions = expressions;
    }

    <T extends CatalogBaseTable> T found(T table) {
        foundAt.put(table, sql.bindings().now());
        return table;
    }

    /** A table that has only a descriptor is created now. */
    String nameOf(ContextResolvedTable table) {
        if (!table.isAnonymous()) {
            ObjectIdentifier path = table.getIdentifier();
            sql.bindings().check(Names.quote(path.getObjectName()), foundAt.getOrDefault(table.getResolvedTable(), sql.bindings().now()));
            return path.asSerializableString();
        }
        return anonymous.computeIfAbsent(table.getIdentifier(), key -> {
            String stem = table.getTable().getOptions().getOrDefault("connector", "table").replaceAll("\\W", "_");
            String name = sql.database().path() + "." + Names.quote(sql.newHiddenName(stem));
            sql.functions().addConnectorJars();
            sql.run("CREATE TEMPORARY TABLE " + name + definition(table.getResolvedTable()));
            return name;
        });
    }

    void create(ObjectIdentifier path, CatalogBaseTable table, boolean isTemporary, boolean ignoresExisting) {
        String head = "CREATE " + (isTemporary ? "TEMPORARY " : "") + table.getTableKind() + (ignoresExisting ? " IF NOT EXISTS " : " ")
                + path.asSerializableString();
        if (table instanceof ResolvedCatalogTable resolved) {
            sql.functions().addConnectorJars();
            sql.run(head + definition(resolved));
        } else if (((ResolvedCatalogBaseTable<?>) table).getOrigin() instanceof QueryOperationCatalogView view) {
            String query = queries.write(view.getQueryOperation());
            sql.run(head + " AS " + query);
            sql.bindings().addView(path.getObjectName(), query);
        } else if (table instanceof CatalogView view) {
            sql.run(head + " AS " + view.getExpandedQuery());
        } else {
            throw Errors.unsupported("a materialized table", "create a table, and fill it with a job");
        }
    }

    String insert(SinkModifyOperation insert) {
        return "INSERT " + (insert.isOverwrite() ? "OVERWRITE " : "INTO ") + nameOf(insert.getContextResolvedTable()) + " "
                + queries.write(insert.getChild());
    }

    private String definition(ResolvedCatalogTable table) {
        ResolvedSchema schema = table.getResolvedSchema();
        List<String> parts = new ArrayList<>();
        schema.getColumns().forEach(column -> parts.add(column(column)));
        for (WatermarkSpec watermark : schema.getWatermarkSpecs()) {
            parts.add("WATERMARK FOR " + Names.quote(watermark.getRowtimeAttribute()) + " AS "
                    + expressions.write(watermark.getWatermarkExpression()));
        }
        schema.getPrimaryKey().ifPresent(key -> parts.add("PRIMARY KEY (" + Names.quoteAll(key.getColumns()) + ") NOT ENFORCED"));
        String options = new TreeMap<>(table.getOptions()).entrySet().stream()
                .map(option -> Session.literal(option.getKey()) + " = " + Session.literal(option.getValue())).collect(Collectors.joining(",\n  "));
        return (parts.isEmpty() ? "" : " (\n  " + String.join(",\n  ", parts) + "\n)") + comment(table.getComment())
                + table.getDistribution().map(distribution -> " " + distribution).orElse("")
                + (table.isPartitioned() ? " PARTITIONED BY (" + Names.quoteAll(table.getPartitionKeys()) + ")" : "")
                + (options.isEmpty() ? "" : " WITH (\n  " + options + "\n)");
    }

    private String column(Column column) {
        String text = Names.quote(column.getName()) + " ";
        if (column instanceof Column.ComputedColumn computed) {
            text += "AS " + expressions.write(computed.getExpression());
        } else {
            text += SqlTypes.declared(column.getDataType().getLogicalType());
        }
        if (column instanceof Column.MetadataColumn metadata) {
            text += " METADATA" + metadata.getMetadataKey().map(key -> " FROM " + Session.literal(key)).orElse("")
                    + (metadata.isVirtual() ? " VIRTUAL" : "");
        }
        return text + comment(column.getComment().orElse(null));
    }

    private static String comment(String comment) {
        return comment == null || comment.isEmpty() ? "" : " COMMENT " + Session.literal(comment);
    }
}
