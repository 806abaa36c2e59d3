package weir.host;

import java.util.Arrays;
import java.util.Map;
import java.util.TreeMap;
import org.apache.flink.runtime.jobgraph.OperatorID;

/**
 * What a checkpoint has of a chain's coordinators. It is the head of subtask 0's part.
 *
 * @param hadEnded the input of all readers had ended, so the source's coordinator must not run again
 * @param byOperator by the operator's id; without those that have returned no state
 */
record CoordinatorStates(boolean hadEnded, Map<String, byte[]> byOperator) {
    /** The head of a job without coordinators begins with the version of the enumerator's serializer instead. */
    private static final byte[] MAGIC = {-128, 'W', 'C', 1};
    /** Flink's SourceCoordinator writes this version of its own in front of that. */
    private static final byte[] SOURCE_COORDINATOR_VERSION = {0, 0, 0, 1};

    static boolean isFormOf(byte[] head) {
        return head != null && head.length >= MAGIC.length && Arrays.equals(head, 0, MAGIC.length, MAGIC, 0, MAGIC.length);
    }

    /** The other two arguments describe a head that {@link SplitSource} has written. The head may be null. */
    static CoordinatorStates read(byte[] head, OperatorID source, boolean hadReaderFinished) {
        if (!isFormOf(head)) {
            return new CoordinatorStates(hadReaderFinished,
                    head == null || source == null ? Map.of() : Map.of(source.toHexString(), new Out().raw(SOURCE_COORDINATOR_VERSION).raw(head).copy()));
        }
        In in = new In(0, head);
        in.skip(MAGIC.length);
        boolean hadEnded = in.u8() != 0;
        Map<String, byte[]> states = new TreeMap<>();
        for (int left = in.i32(); left > 0; left--) {
            states.put(in.text(), in.bytes());
        }
        return new CoordinatorStates(hadEnded, states);
    }

    byte[] write() {
        Out out = new Out().raw(MAGIC).flag(hadEnded).i32(byOperator.size());
        byOperator.forEach((operator, state) -> out.text(operator).bytes(state));
        return out.copy();
    }
}
