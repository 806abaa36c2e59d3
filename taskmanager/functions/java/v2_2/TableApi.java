package weir.host;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.flink.table.functions.FunctionKind;
import org.apache.flink.table.types.inference.CallContext;
import org.apache.flink.table.types.inference.StaticArgument;
import org.apache.flink.table.types.inference.TypeInference;
import org.apache.flink.table.types.inference.TypeInferenceUtil;

/** The parts of Flink's Table API that differ between the runtimes, for Flink 2.2. */
final class TableApi {
    /** What to try if a function needs a class or method that this runtime lacks. */
    static final String OTHER_RUNTIME = "if the jar was built for Flink 1.x, add SET 'functions.java.flink' = '1.20'";

    private TableApi() {}

    /** Refuses a class path with the jars of another version. */
    static void checkJars() {
        try {
            Class.forName("org.apache.flink.table.functions.ModelSemantics");
            Class.forName("org.apache.flink.api.common.functions.RuntimeContext");
        } catch (ClassNotFoundException | LinkageError e) {
            throw new Refusal("Java functions need the jars of Flink 1.20, or of 2.2 or later, and %s is not among them. Point "
                    + "functions.java.classpath or FLINK_HOME to such a release; it also runs functions that were "
                    + "built for an older one", e.getMessage());
        }
    }

    static List<StaticArgument> staticArguments(TypeInference inference) {
        return inference.getStaticArguments().orElse(List.of());
    }

    static List<Binding.Parameter> parameters(TypeInference inference) {
        return staticArguments(inference).stream()
                .map(argument -> new Binding.Parameter(argument.getName(), argument.getDataType().orElse(null), argument.isOptional()))
                .toList();
    }

    /** Throws ValidationException if the function does not take these arguments. */
    static CallContext castArguments(TypeInference inference, CallContext call) {
        if (inference.getStaticArguments().isEmpty()) {
            TypeInferenceUtil.validateArgumentCount(inference.getInputTypeStrategy().getArgumentCount(), call.getArgumentDataTypes().size(), true);
        }
        return TypeInferenceUtil.castArguments(inference, call, null);
    }

    static Map<String, Binding.State> states(TypeInference inference, CallContext call) {
        Map<String, Binding.State> states = new LinkedHashMap<>();
        TypeInferenceUtil.inferStateInfos(call, inference.getStateTypeStrategies())
                .forEach((name, info) -> states.put(name, new Binding.State(info.getDataType(), info.getTimeToLive().orElse(null))));
        return states;
    }

    /** The runner for a kind of function that not all runtimes have, or null if Weir has none. */
    static Runner otherRunner(Binding binding, Frames frames) throws ReflectiveOperationException {
        return binding.function.getKind() == FunctionKind.PROCESS_TABLE ? new ProcessRunner(binding, frames) : null;
    }
}
