package weir.host;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.runtime.memory.MemoryManager;
import weir.plan.Fields;

/** PyFlink's operators start their own Python workers, whose threads use the chain's state. */
final class PythonOperators {
    private static final String EXECUTABLE = "python.executable";
    /** Nothing is allocated. PyFlink only reserves a share of this. */
    private static final long NOMINAL_BYTES = 512L << 20;
    private static final Map<Integer, MemoryManager> SLOTS = new ConcurrentHashMap<>();

    private PythonOperators() {}

    static boolean isOne(Object operator) {
        return operator.getClass().getName().startsWith("org.apache.flink.streaming.api.operators.python.");
    }

    /** Operators that get the same object share one worker, as they do in a slot of Flink. */
    static MemoryManager sharedResources(int subtask) {
        return SLOTS.computeIfAbsent(subtask, key -> MemoryManager.create(NOMINAL_BYTES, MemoryManager.DEFAULT_PAGE_SIZE));
    }

    /** The program's own choice of an interpreter comes before the TaskManager's. */
    static void chooseInterpreter(Object operator) {
        Configuration configuration = Fields.get(operator, "config");
        if (configuration.containsKey(EXECUTABLE)) {
            return;
        }
        String program = System.getProperty("weir.python");
        if (program == null) {
            throw new Refusal("the TaskManager does not find Python; set python.executable to an interpreter that has PyFlink");
        }
        configuration.setString(EXECUTABLE, program);
    }
}
