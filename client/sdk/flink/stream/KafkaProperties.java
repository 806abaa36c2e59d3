package weir.flink.stream;

import static weir.flink.stream.NativeTable.require;

import java.util.Collection;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import weir.flink.stream.NativeTable.Unfit;

/** The properties of a program's Kafka client, as options of Weir's connector. */
final class KafkaProperties {
    /** Weir's connector has these, with the same meaning. */
    private static final Set<String> SHARED = Set.of("bootstrap.servers", "client.id", "request.timeout.ms", "connections.max.idle.ms",
            "socket.connection.setup.timeout.ms", "metadata.max.age.ms", "reconnect.backoff.ms", "reconnect.backoff.max.ms", "retry.backoff.ms",
            "receive.buffer.bytes", "send.buffer.bytes", "security.protocol", "sasl.mechanism", "sasl.jaas.config", "ssl.truststore.type",
            "ssl.truststore.location", "ssl.truststore.password", "ssl.truststore.certificates", "ssl.keystore.type", "ssl.keystore.location",
            "ssl.keystore.password", "ssl.keystore.certificate.chain", "ssl.keystore.key", "ssl.key.password",
            "ssl.endpoint.identification.algorithm");
    private static final Set<String> OF_SOURCES = Set.of("group.id", "client.rack", "auto.offset.reset", "isolation.level", "fetch.min.bytes",
            "fetch.max.wait.ms", "max.partition.fetch.bytes", "check.crcs", "allow.auto.create.topics");
    private static final Set<String> OF_SINKS = Set.of("compression.type", "linger.ms", "batch.size", "max.request.size", "buffer.memory",
            "delivery.timeout.ms");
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
        require(get("sasl.mechanism", "PLAIN").matches("PLAIN|SCRAM-SHA-(256|512)"), "its sasl.mechanism needs the Java client");
        require(!get("security.protocol", "").startsWith("SASL") || given.containsKey("sasl.jaas.config") && given.containsKey("sasl.mechanism"),
                "it uses SASL without sasl.mechanism or sasl.jaas.config");
        for (Map.Entry<String, String> property : given.entrySet()) {
            String name = property.getKey();
            require(SHARED.contains(name) || OF_SOURCES.contains(name) || OF_SINKS.contains(name) || DROPPED.contains(name),
                    "Weir's connector lacks the property " + name);
            require(!property.getValue().contains("${"), "the value of " + name + " would be read as a secret reference");
            if (SHARED.contains(name) || (isSource ? OF_SOURCES : OF_SINKS).contains(name)) {
                options.put("properties." + name, property.getValue());
            }
        }
        return options;
    }
}
