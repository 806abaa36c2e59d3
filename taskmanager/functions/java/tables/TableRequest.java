package weir.host;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.flink.api.common.RuntimeExecutionMode;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.CoreOptions;
import org.apache.flink.configuration.ExecutionOptions;
import org.apache.flink.configuration.PipelineOptions;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.flink.table.catalog.ObjectIdentifier;
import org.apache.flink.table.types.DataType;
import org.apache.flink.table.types.logical.utils.LogicalTypeParser;
import org.apache.flink.table.types.utils.TypeConversions;

/**
 * What the planner says about one use of a hosted table or catalog. docs/internals/hosted-tables.md lists the
 * members of the JSON object. The options arrive as the call's arguments, with their passwords.
 */
record TableRequest(JsonNode json, Map<String, String> options, Map<String, String> catalogOptions, Map<String, String> place, ClassLoader loader) {
    /** These names are those of common/catalog/jar_table.h. */
    private static final String CATALOG = "weir.catalog";
    private static final String DATABASE = "weir.database";
    private static final String TABLE = "weir.table";
    private static final String PASSWORD = "$password";

    static TableRequest of(Call call) throws IOException {
        TableRequest request = new TableRequest(new ObjectMapper().readTree(call.request()), new LinkedHashMap<>(), new LinkedHashMap<>(),
                new LinkedHashMap<>(), call.loader());
        for (Call.Argument argument : call.arguments().stream().filter(option -> option.form() == Call.CONSTANT).toList()) {
            String key = argument.name();
            String value = new String(argument.constant(), UTF_8);
            if (key.equals(PASSWORD)) {
                Redaction.add(value);
            } else if (key.startsWith(CATALOG + ".")) {
                request.catalogOptions.put(key.substring(CATALOG.length() + 1), value);
            } else {
                (List.of(CATALOG, DATABASE, TABLE).contains(key) ? request.place : request.options).put(key, value);
            }
        }
        return request;
    }

    String text(String member) {
        return json.path(member).asText();
    }

    int number(String member) {
        return json.path(member).asInt();
    }

    boolean is(String member) {
        return json.path(member).asBoolean();
    }

    List<JsonNode> items(String member) {
        List<JsonNode> items = new ArrayList<>();
        json.path(member).forEach(items::add);
        return items;
    }

    List<String> texts(String member) {
        return items(member).stream().map(JsonNode::asText).toList();
    }

    DataType typeOf(JsonNode column) {
        return TypeConversions.fromLogicalToDataType(LogicalTypeParser.parse(column.get("type").asText(), loader));
    }

    boolean hasCatalog() {
        return place.containsKey(CATALOG);
    }

    String catalog() {
        return place.getOrDefault(CATALOG, "default_catalog");
    }

    String database() {
        return place.getOrDefault(DATABASE, "default_database");
    }

    ObjectIdentifier identifier() {
        return ObjectIdentifier.of(catalog(), database(), place.getOrDefault(TABLE, text("name")));
    }

    /** The job's settings that factories and providers read. */
    Configuration settings() {
        Configuration settings = new Configuration();
        settings.set(ExecutionOptions.RUNTIME_MODE, is("batch") ? RuntimeExecutionMode.BATCH : RuntimeExecutionMode.STREAMING);
        settings.set(CoreOptions.DEFAULT_PARALLELISM, Math.max(number("parallelism"), 1));
        settings.set(PipelineOptions.OBJECT_REUSE, true);
        settings.setString("table.local-time-zone", json.path("zone").asText("UTC"));
        if (number("maxParallelism") > 0) {
            settings.set(PipelineOptions.MAX_PARALLELISM, number("maxParallelism"));
        }
        Duration interval = Duration.ofMillis(json.path("checkpointMs").asLong());
        if (!interval.isZero() && !is("batch")) {
            settings.setString("execution.checkpointing.interval", Math.max(interval.toMillis(), 10) + " ms"); // Flink's minimum
        }
        return settings;
    }
}
