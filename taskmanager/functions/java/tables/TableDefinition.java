package weir.host;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.apache.flink.table.api.Schema;
import org.apache.flink.table.catalog.Catalog;
import org.apache.flink.table.catalog.CatalogTable;
import org.apache.flink.table.catalog.Column;
import org.apache.flink.table.catalog.ResolvedCatalogTable;
import org.apache.flink.table.catalog.ResolvedSchema;
import org.apache.flink.table.catalog.UniqueConstraint;
import org.apache.flink.table.catalog.exceptions.TableNotExistException;
import org.apache.flink.table.connector.sink.DynamicTableSink;
import org.apache.flink.table.connector.source.DynamicTableSource;
import org.apache.flink.table.factories.DynamicTableSinkFactory;
import org.apache.flink.table.factories.DynamicTableSourceFactory;
import org.apache.flink.table.factories.Factory;
import org.apache.flink.table.factories.FactoryUtil;
import org.apache.flink.table.types.DataType;
import org.apache.flink.table.types.logical.LogicalType;
import org.apache.flink.table.types.logical.LogicalTypeFamily;

/** A table as Flink's factories take it. The factory is that of its catalog, or null. */
record TableDefinition(TableRequest request, ResolvedCatalogTable table, Factory factory) {
    static TableDefinition of(TableRequest request) {
        if (!request.hasCatalog()) {
            return new TableDefinition(request, declared(request), null);
        }
        // The catalog stays open, since the table and its operators may use it.
        Catalog catalog = CatalogAnswers.open(request);
        CatalogTable found = fetch(catalog, request);
        Map<String, String> options = new HashMap<>(found.getOptions());
        options.putAll(request.options());
        ResolvedSchema schema = schemaOf(request, physicalColumnsOf(found, request));
        return new TableDefinition(request, new ResolvedCatalogTable(request.options().isEmpty() ? found : found.copy(options), schema),
                catalog.getFactory().orElse(null));
    }

    static ResolvedCatalogTable declared(TableRequest request) {
        ResolvedSchema schema = schemaOf(request,
                request.items("columns").stream().<Column>map(column -> Column.physical(column.get("name").asText(), request.typeOf(column))).toList());
        return new ResolvedCatalogTable(CatalogTable.newBuilder().schema(Schema.newBuilder().fromResolvedSchema(schema).build())
                .partitionKeys(request.texts("partitionKeys")).options(request.options()).build(), schema);
    }

    private static CatalogTable fetch(Catalog catalog, TableRequest request) {
        try {
            if (catalog.getTable(request.identifier().toObjectPath()) instanceof CatalogTable table) {
                return table;
            }
            throw new Refusal("it is a view in the catalog `%s`", request.catalog());
        } catch (TableNotExistException absent) {
            throw new Refusal("the catalog `%s` does not have this table; create it first, in a script of its own", request.catalog());
        }
    }

    /** The catalog's own types count, since Weir's have less precision and no NOT NULL on their parts. */
    private static List<Column> physicalColumnsOf(CatalogTable found, TableRequest request) {
        List<Column> columns = new ArrayList<>();
        for (Schema.UnresolvedColumn column : found.getUnresolvedSchema().getColumns()) {
            if (column instanceof Schema.UnresolvedPhysicalColumn physical) {
                columns.add(Column.physical(column.getName(), CatalogAnswers.resolve(physical.getDataType(), request)));
            }
        }
        List<JsonNode> planned = request.items("columns");
        boolean isSame = planned.size() == columns.size();
        for (int i = 0; isSame && i < planned.size(); i++) {
            isSame = planned.get(i).get("name").asText().equals(columns.get(i).getName())
                    && haveSameValues(request.typeOf(planned.get(i)).getLogicalType(), columns.get(i).getDataType().getLogicalType());
        }
        if (!isSame) {
            throw new Refusal("the columns of `%s` in its catalog are not those that the job was planned with; release the job again",
                    request.text("name"));
        }
        return columns;
    }

    @SuppressWarnings("deprecation") // Flink 1.20 has no other constructor
    private static ResolvedSchema schemaOf(TableRequest request, List<Column> physical) {
        List<Column> columns = new ArrayList<>(physical);
        for (JsonNode field : request.items("fields")) {
            if (field.has("metadata")) {
                columns.add(Column.metadata(field.get("name").asText(), request.typeOf(field), field.get("metadata").asText(), false));
            }
        }
        List<String> key = request.texts("key");
        return new ResolvedSchema(columns, List.of(), key.isEmpty() ? null : UniqueConstraint.primaryKey("PK_" + String.join("_", key), key));
    }

    /** True if both types have the same internal representation, so that no cast is needed. */
    static boolean haveSameValues(LogicalType one, LogicalType other) {
        SqlType a = SqlType.of(one);
        SqlType b = SqlType.of(other);
        boolean isSame = a.id() == b.id() && one.getChildren().size() == other.getChildren().size()
                && (one.is(LogicalTypeFamily.TIME) || a.precision() == b.precision() && a.scale() == b.scale());
        for (int i = 0; isSame && i < one.getChildren().size(); i++) {
            isSame = haveSameValues(one.getChildren().get(i), other.getChildren().get(i));
        }
        return isSame;
    }

    /** The keys of the request's metadata columns with their types, in the connector's order. */
    List<Map.Entry<String, DataType>> metadataAmong(Map<String, DataType> offered, String use) {
        List<String> keys = new ArrayList<>();
        for (JsonNode field : request.items("fields")) {
            if (!field.has("metadata")) {
                continue;
            }
            String key = field.get("metadata").asText();
            if (!offered.containsKey(key)) {
                throw new Refusal("its connector cannot %s the metadata '%s'; it has: %s", use, key,
                        offered.isEmpty() ? "none" : String.join(", ", offered.keySet()));
            }
            if (!haveSameValues(request.typeOf(field).getLogicalType(), offered.get(key).getLogicalType())) {
                throw new Refusal("the metadata '%s' is %s; declare `%s` with that type, and cast it in a computed column", key,
                        offered.get(key).getLogicalType().copy(true).asSummaryString(), field.get("name").asText());
            }
            keys.add(key);
        }
        return offered.entrySet().stream().filter(entry -> keys.contains(entry.getKey())).toList();
    }

    DynamicTableSource source() {
        return FactoryUtil.createDynamicTableSource(factory instanceof DynamicTableSourceFactory own ? own : null, request.identifier(), table, Map.of(),
                request.settings(), request.loader(), false);
    }

    DynamicTableSink sink() {
        return FactoryUtil.createDynamicTableSink(factory instanceof DynamicTableSinkFactory own ? own : null, request.identifier(), table, Map.of(),
                request.settings(), request.loader(), false);
    }
}
