package weir.host;

import static weir.host.Methods.call;

import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.flink.streaming.api.operators.AbstractUdfStreamOperator;
import org.apache.flink.streaming.api.operators.StreamOperator;
import weir.plan.Fields;

/**
 * Keeps an exactly-once FlinkKafkaProducer running whose transaction timeout the brokers would reject, as they do its default of
 * one hour. Up to 0.16.0 it began no transactions here, so such jobs exist.
 */
final class KafkaTimeouts {
    private static final String PRODUCER = "org.apache.flink.streaming.connectors.kafka.FlinkKafkaProducer";
    private static final String TIMEOUT = "transaction.timeout.ms";
    private static final String MAXIMUM = "transaction.max.timeout.ms";
    /** Flink's SQL connector has relocated the client. */
    private static final List<String> PACKAGES = List.of("org.apache.kafka.", "org.apache.flink.kafka.shaded.org.apache.kafka.");
    private static final long ANSWER_S = 10;

    private KafkaTimeouts() {}

    /** Before the operator is restored. The timeout stays if the brokers do not tell their maximum. */
    static Optional<Engine.Warning> fitToBrokers(StreamOperator<?> operator, String name, ClassLoader loader) throws InterruptedException {
        if (!(operator instanceof AbstractUdfStreamOperator<?, ?> withFunction) || !isExactlyOnce(withFunction.getUserFunction())) {
            return Optional.empty();
        }
        Properties properties = Fields.get(withFunction.getUserFunction(), "producerConfig");
        long timeout = Long.parseLong(properties.get(TIMEOUT).toString());
        long maximum = findMaximum(properties, loader).orElse(timeout);
        if (timeout <= maximum) {
            return Optional.empty();
        }
        properties.setProperty(TIMEOUT, String.valueOf(maximum));
        return Optional.of(new Engine.Warning(Engine.Warning.Kind.SERVER_SETTING, "step \"" + name + "\": " + TIMEOUT + " is lowered from " + timeout
                + " to the brokers' " + MAXIMUM + " of " + maximum + ". If the job is down for longer, the output of its last checkpoint may be lost"));
    }

    private static boolean isExactlyOnce(Object function) {
        Class<?> type = function.getClass();
        while (type != null && !type.getName().equals(PRODUCER)) {
            type = type.getSuperclass();
        }
        return type != null && Fields.<Enum<?>>get(function, "semantic").name().equals("EXACTLY_ONCE");
    }

    private static Optional<Long> findMaximum(Properties properties, ClassLoader loader) throws InterruptedException {
        for (String kafka : PACKAGES) {
            try {
                return Optional.of(askBroker(properties, kafka, loader));
            } catch (ReflectiveOperationException | ExecutionException | TimeoutException | RuntimeException unknown) {
                // The producer reports a fault of the connection or of the properties itself.
            }
        }
        return Optional.empty();
    }

    private static long askBroker(Properties properties, String kafka, ClassLoader loader)
            throws ReflectiveOperationException, ExecutionException, TimeoutException, InterruptedException {
        Class<?> type = loader.loadClass(kafka + "common.config.ConfigResource$Type");
        Object admin = call(loader.loadClass(kafka + "clients.admin.AdminClient"), "create", properties);
        try {
            Collection<?> brokers = await(call(call(admin, "describeCluster"), "nodes"));
            Object broker = type.getEnclosingClass().getConstructor(type, String.class)
                    .newInstance(call(type, "valueOf", "BROKER"), call(brokers.iterator().next(), "idString"));
            Map<?, ?> settings = await(call(call(admin, "describeConfigs", List.of(broker)), "all"));
            return Long.parseLong(call(call(settings.get(broker), "get", MAXIMUM), "value"));
        } finally {
            call(admin, "close", Duration.ZERO);
        }
    }

    private static <T> T await(Future<T> answer) throws ExecutionException, TimeoutException, InterruptedException {
        return answer.get(ANSWER_S, TimeUnit.SECONDS);
    }
}
