package weir.flink;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Base64;
import java.util.HashMap;
import java.util.Map;
import org.apache.flink.api.common.accumulators.Accumulator;
import org.apache.flink.api.common.accumulators.AccumulatorHelper;
import org.apache.flink.util.InstantiationUtil;
import org.apache.flink.util.OptionalFailure;

/** Fetches the accumulators of a finished job from its tasks, and merges them with Flink's code. */
final class Accumulators {
    private Accumulators() {}

    static Map<String, Object> fetch(Job job, ClassLoader loader) {
        Map<String, OptionalFailure<Accumulator<?, ?>>> merged = new HashMap<>();
        long tasks = 1;
        for (int task = 0; task < tasks; task++) {
            Json answer = job.http("GET", "/task-accumulators?task=" + task, "");
            tasks = answer.get("tasks").number();
            ByteBuffer chains = ByteBuffer.wrap(Base64.getDecoder().decode(answer.get("serialized").text())).order(ByteOrder.LITTLE_ENDIAN);
            while (chains.hasRemaining()) {
                byte[] chain = new byte[chains.getInt()];
                chains.get(chain);
                AccumulatorHelper.mergeInto(merged, deserialize(chain, loader));
            }
        }
        Map<String, Object> values = new HashMap<>();
        merged.forEach((name, accumulator) -> values.put(name, accumulator.getUnchecked().getLocalValue()));
        return values;
    }

    /** A chain that could not send its accumulators has sent the reason instead. */
    @SuppressWarnings("unchecked")
    private static Map<String, Accumulator<?, ?>> deserialize(byte[] bytes, ClassLoader loader) {
        Object sent;
        try {
            sent = bytes.length == 0 ? Map.of() : InstantiationUtil.<Object>deserializeObject(bytes, loader);
        } catch (IOException | ClassNotFoundException fault) {
            sent = fault;
        }
        if (!(sent instanceof Map)) {
            throw new Refusal("the job's accumulators cannot be read: " + sent);
        }
        return (Map<String, Accumulator<?, ?>>) sent;
    }
}
