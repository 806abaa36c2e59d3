package weir.flink;

import java.util.Map;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/** Flink 2 keeps all settings in the configuration. */
final class LegacySettings {
    private LegacySettings() {}

    static Map<String, String> of(StreamExecutionEnvironment environment) {
        return Map.of();
    }
}
