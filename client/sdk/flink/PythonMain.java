package weir.flink;

import java.util.Map;
import java.util.Optional;
import org.apache.flink.util.ExceptionUtils;

/** Starts PyFlink's gateway server in the JVM of a Python program. weir/_pyflink_main.py is the other side. */
public final class PythonMain {
    private PythonMain() {}

    public static void main(String[] arguments) throws ReflectiveOperationException {
        Environments.install();
        Session.get();
        Class.forName("org.apache.flink.client.python.PythonGatewayServer").getMethod("main", String[].class).invoke(null, (Object) arguments);
    }

    /** If the exception was caused by a refusal, makes that the command's error and returns true. */
    public static boolean reportRefusal(Throwable thrown) {
        Optional<Refusal> refusal = ExceptionUtils.findThrowable(thrown, Refusal.class);
        refusal.ifPresent(found -> Session.get().call("fail", Map.of("text", Main.explain(found))));
        return refusal.isPresent();
    }
}
