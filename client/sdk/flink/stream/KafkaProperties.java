package weir.flink.stream;

import static weir.flink.stream.NativeTable.require;

import java.util.Collection;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import weir.flink.Json;
import weir.flink.Session;
import weir.flink.stream.NativeTable.Unfit;

/** The properties of a program's Kafka client, as options of Weir's connector. */
final class KafkaProperties {
    /** These change no result: they tune the Java client, or Weir's connector is at least as safe without them. */
    private static final Set<String> DROPPED = Set.of("key.deserializer", "value.deserializer", "key.serializer", "value.serializer",
            "client.id.prefix", "register.consumer.metrics", "flink.disable-metrics", "flink.poll-timeout", "max.poll.records",
            "max.poll.interval.ms", "session.timeout.ms", "heartbeat.interval.ms", "auto.commit.interval.ms", "zookeeper.connect",
            "fetch.max.bytes", "default.api.timeout.ms", "max.block.ms", "partition.assignment.strategy", "transaction.timeout.ms",
            "transaction.max.timeout.ms", "acks", "retries", "enable.idempotence", "max.in.flight.requests.per.connection",
            "enable.auto.commit", "commit.offsets.on.checkpoint", "partition.discovery.interval.ms", "flink.partition-discovery.interval-millis");

    private final Map<String, String> given = new TreeMap<>();

    KafkaProperties(Properties properties) {
        properties.stringPropertyNames().forEach(name -> given.put(name, properties.getProperty(name)));
        properties.forEach((name, value) -> given.put(name.toString(), textOf(value)));
    }

    private static String textOf(Object value) {
        if (value instanceof Collection<?> items) {
            return items.stream().map(String::valueOf).collect(Collectors.joining(","));
        }
        return value instanceof Class<?> type ? type.getName() : value.toString();
    }

    String get(String name, String otherwise) {
        return given.getOrDefault(name, otherwise).strip();
    }

    Map<String, String> options(boolean isSource) throws Unfit {
        Map<String, String> options = new TreeMap<>(Map.of("connector", "kafka"));
        require(!get("security.protocol", "").startsWith("SASL") || given.containsKey("sasl.jaas.config") && given.containsKey("sasl.mechanism"),
                "it uses SASL without sasl.mechanism or sasl.jaas.config");
        for (Map.Entry<String, String> property : given.entrySet()) {
            require(!property.getValue().contains("${"), "the value of " + property.getKey() + " would be read as a secret reference");
        }
        Map<String, String> kept = new TreeMap<>(given);
        kept.keySet().removeAll(DROPPED);
        Json verdict = Session.get().call("properties", Map.of("source", isSource, "properties", kept));
        require(verdict.get("unfit").isNull(), "for Weir's connector, " + verdict.get("unfit").text());
        verdict.get("used").texts().forEach(name -> options.put("properties." + name, kept.get(name)));
        return options;
    }
}
