package example;

import java.lang.reflect.Field;
import org.apache.flink.api.common.functions.RuntimeContext;
import org.apache.flink.table.functions.FunctionContext;
import org.apache.flink.table.functions.ScalarFunction;

/** Uses what Flink 1.x provides: both versions of Log4j, and methods of RuntimeContext that Flink 2 removed. */
public class Provided extends ScalarFunction {
    private transient String found;

    @Override
    @SuppressWarnings("deprecation")
    public void open(FunctionContext context) throws ReflectiveOperationException {
        org.apache.logging.log4j.Logger log = org.apache.logging.log4j.LogManager.getLogger(Provided.class);
        log.debug("hidden");
        log.info("from Log4j {}", 2);
        org.apache.log4j.Logger.getLogger(Provided.class).warn("from Log4j 1");

        Field field = FunctionContext.class.getDeclaredField("context");
        field.setAccessible(true);
        RuntimeContext runtime = (RuntimeContext) field.get(context);
        runtime.getMetricGroup().counter("opened").inc();
        found = runtime.getIndexOfThisSubtask() + "/" + runtime.getNumberOfParallelSubtasks() + " "
                + runtime.getExecutionConfig().getGlobalJobParameters().toMap().get("colour") + " "
                + context.getJobParameter("colour", "none") + " " + context.getJobParameter("size", "none");
    }

    public String eval(String text) {
        return text + " " + found;
    }
}
