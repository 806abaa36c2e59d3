package weir.flink;

import java.util.Map;
import org.apache.flink.api.common.ExecutionConfig;

/** Flink 2 keeps all settings in the configuration. */
final class LegacySettings {
    private LegacySettings() {}

    static Map<String, String> of(ExecutionConfig config) {
        return Map.of();
    }
}
