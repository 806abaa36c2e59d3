package weir.host;

import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.flink.table.types.DataType;
import org.apache.flink.table.types.inference.CallContext;
import org.apache.flink.table.types.inference.TypeInference;
import org.apache.flink.table.types.inference.TypeInferenceUtil;

/** The parts of Flink's Table API that differ between the runtimes, for Flink 1.20. */
final class TableApi {
    /** What to try if a function needs a class or method that this runtime lacks. */
    static final String OTHER_RUNTIME = "if the jar was built for Flink 2.x, add SET 'functions.java.flink' = '2.2'";

    private TableApi() {}

    /** Refuses a class path that has only a part of Flink. */
    static void checkJars() {
        try {
            Class.forName("org.apache.flink.table.functions.AsyncScalarFunction");
            Class.forName("org.apache.flink.api.common.functions.RuntimeContext");
        } catch (ClassNotFoundException | LinkageError e) {
            throw new Refusal("Java functions need the jars of Flink 1.20, and %s is not among them. Point "
                    + "functions.java.classpath or FLINK_HOME to a whole release", e.getMessage());
        }
    }

    static List<Binding.Parameter> parameters(TypeInference inference) {
        List<DataType> types = inference.getTypedArguments().orElse(List.of());
        List<String> names = inference.getNamedArguments().orElse(List.of());
        List<Boolean> optional = inference.getOptionalArguments().orElse(List.of());
        return IntStream.range(0, types.size())
                .mapToObj(i -> new Binding.Parameter(i < names.size() ? names.get(i) : "arg" + i, types.get(i),
                        i < optional.size() && optional.get(i)))
                .toList();
    }

    /** Throws ValidationException if the function does not take these arguments. */
    static CallContext castArguments(TypeInference inference, CallContext call) {
        TypeInferenceUtil.validateArgumentCount(inference.getInputTypeStrategy().getArgumentCount(), call.getArgumentDataTypes().size(), true);
        return TypeInferenceUtil.adaptArguments(inference, call, null);
    }

    static Map<String, Binding.State> states(TypeInference inference, CallContext call) {
        return inference.getAccumulatorTypeStrategy()
                .map(strategy -> Map.of("acc", new Binding.State(TypeInferenceUtil.inferOutputType(call, strategy), null)))
                .orElse(Map.of());
    }

    /** Flink 1.20 has no kind of function that Flink 2.2 lacks. */
    static Runner otherRunner(Binding binding, Frames frames) {
        return null;
    }
}
