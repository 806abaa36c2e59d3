package weir.flink;

import java.time.Duration;
import java.util.Map;
import org.apache.flink.api.common.ExecutionConfig;
import org.apache.flink.api.common.restartstrategy.RestartStrategies;

/** Flink 1 keeps the argument of setRestartStrategy outside the configuration. */
@SuppressWarnings("deprecation")
final class LegacySettings {
    private static final String TYPE = "restart-strategy.type";

    private LegacySettings() {}

    static Map<String, String> of(ExecutionConfig config) {
        RestartStrategies.RestartStrategyConfiguration strategy = config.getRestartStrategy();
        if (strategy instanceof RestartStrategies.NoRestartStrategyConfiguration) {
            return Map.of(TYPE, "none");
        }
        if (strategy instanceof RestartStrategies.FixedDelayRestartStrategyConfiguration fixed) {
            return Map.of(TYPE, "fixed-delay",
                    "restart-strategy.fixed-delay.attempts", String.valueOf(fixed.getRestartAttempts()),
                    "restart-strategy.fixed-delay.delay", text(fixed.getDurationBetweenAttempts()));
        }
        if (strategy instanceof RestartStrategies.FailureRateRestartStrategyConfiguration rate) {
            return Map.of(TYPE, "failure-rate",
                    "restart-strategy.failure-rate.max-failures-per-interval", String.valueOf(rate.getMaxFailureRate()),
                    "restart-strategy.failure-rate.failure-rate-interval", text(rate.getFailureIntervalDuration()),
                    "restart-strategy.failure-rate.delay", text(rate.getDurationBetweenAttempts()));
        }
        if (strategy instanceof RestartStrategies.ExponentialDelayRestartStrategyConfiguration growing) {
            return Map.of(TYPE, "exponential-delay",
                    "restart-strategy.exponential-delay.initial-backoff", text(growing.getInitialBackoffDuration()),
                    "restart-strategy.exponential-delay.max-backoff", text(growing.getMaxBackoffDuration()),
                    "restart-strategy.exponential-delay.backoff-multiplier", String.valueOf(growing.getBackoffMultiplier()),
                    "restart-strategy.exponential-delay.reset-backoff-threshold", text(growing.getResetBackoffDurationThreshold()),
                    "restart-strategy.exponential-delay.jitter-factor", String.valueOf(growing.getJitterFactor()));
        }
        return Map.of();
    }

    private static String text(Duration duration) {
        return duration.toMillis() + " ms";
    }
}
