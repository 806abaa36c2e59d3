package weir.flink;

import java.io.IOException;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.core.JsonFactory;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.core.JsonGenerator;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.core.JsonParser;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.core.JsonToken;

/**
 * A JSON value of an answer. A missing member reads as null, and a number keeps its text, so that no
 * digit is lost. Only Jackson's streaming API is used, because its object mapper is slow to load.
 */
public final class Json {
    private static final JsonFactory FACTORY = new JsonFactory();
    private static final Json NULL = new Json(null, Map.of(), List.of());

    private final String text;
    private final Map<String, Json> members;
    private final List<Json> items;

    private Json(String text, Map<String, Json> members, List<Json> items) {
        this.text = text;
        this.members = members;
        this.items = items;
    }

    public boolean isNull() {
        return this == NULL;
    }

    public Json get(String name) {
        return members.getOrDefault(name, NULL);
    }

    /** The members of an object, in their order. */
    public Map<String, Json> members() {
        return members;
    }

    public List<Json> items() {
        return items;
    }

    /** The text of a string, a number or a boolean; otherwise null. */
    public String text() {
        return text;
    }

    public List<String> texts() {
        return items.stream().map(Json::text).toList();
    }

    public boolean isTrue() {
        return "true".equals(text);
    }

    public long number() {
        return Long.parseLong(text);
    }

    public static Json parse(String text) {
        try (JsonParser parser = FACTORY.createParser(text)) {
            parser.nextToken();
            return read(parser);
        } catch (IOException failure) {
            throw new UncheckedIOException(failure);
        }
    }

    private static Json read(JsonParser parser) throws IOException {
        if (parser.currentToken() == JsonToken.START_OBJECT) {
            Map<String, Json> members = new LinkedHashMap<>();
            for (String name = parser.nextFieldName(); name != null; name = parser.nextFieldName()) {
                parser.nextToken();
                members.put(name, read(parser));
            }
            return new Json(null, members, List.of());
        }
        if (parser.currentToken() == JsonToken.START_ARRAY) {
            List<Json> items = new ArrayList<>();
            while (parser.nextToken() != JsonToken.END_ARRAY) {
                items.add(read(parser));
            }
            return new Json(null, Map.of(), items);
        }
        return parser.currentToken() == JsonToken.VALUE_NULL ? NULL : new Json(parser.getText(), Map.of(), List.of());
    }

    /** Writes an object whose values are strings, booleans, longs, lists or maps. */
    public static String write(Map<?, ?> object) {
        StringWriter text = new StringWriter();
        try (JsonGenerator generator = FACTORY.createGenerator(text)) {
            write(object, generator);
        } catch (IOException failure) {
            throw new UncheckedIOException(failure);
        }
        return text.toString();
    }

    private static void write(Object value, JsonGenerator generator) throws IOException {
        if (value instanceof Map<?, ?> object) {
            generator.writeStartObject();
            for (Map.Entry<?, ?> member : object.entrySet()) {
                generator.writeFieldName(member.getKey().toString());
                write(member.getValue(), generator);
            }
            generator.writeEndObject();
        } else if (value instanceof List<?> list) {
            generator.writeStartArray();
            for (Object item : list) {
                write(item, generator);
            }
            generator.writeEndArray();
        } else {
            generator.writeObject(value);
        }
    }
}
