package weir.host;

import java.io.BufferedInputStream;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import org.apache.flink.table.functions.UserDefinedFunction;
import org.apache.flink.table.functions.UserDefinedFunctionHelper;
import org.apache.flink.util.InstantiationUtil;
import weir.plan.Plan;

/** Makes a new instance of a call's function: from its serialized object if it has one, or else with its constructor. */
final class Instances {
    private Instances() {}

    static UserDefinedFunction create(Call call) throws ClassNotFoundException {
        Class<?> functionClass;
        try {
            functionClass = call.loader().loadClass(call.className());
        } catch (ClassNotFoundException e) {
            throw new Refusal("the class %s is not in %s; check its name (a nested class is Outer$Inner), or add its jar with "
                    + "USING JAR or ADD JAR", call.className(), call.jarNames().isEmpty() ? "any jar" : String.join(", ", call.jarNames()));
        }
        if (call.objects().isEmpty()) {
            return UserDefinedFunctionHelper.instantiateFunction(functionClass);
        }
        if (call.objects().size() > 1) {
            throw new Refusal("it has the serialized objects %s; give it only one", call.objects().stream().map(Call.File::name).toList());
        }
        Call.File file = call.objects().get(0);
        Object object = read(file, call.loader());
        if (object instanceof Plan plan && call.arguments().size() == 1) {
            return new RawText(plan, call.arguments().get(0).type().length());
        }
        if (!functionClass.isInstance(object)) {
            throw new Refusal("%s holds %s, expected an instance of %s", file.name(),
                    object == null ? "null" : "an instance of " + object.getClass().getName(), call.className());
        }
        if (!(object instanceof UserDefinedFunction function)) {
            throw new Refusal("%s is not a function; it must extend a class such as ScalarFunction", call.className());
        }
        return function;
    }

    private static Object read(Call.File file, ClassLoader loader) throws ClassNotFoundException {
        try (InputStream bytes = new BufferedInputStream(new FileInputStream(file.path()))) {
            return InstantiationUtil.deserializeObject(bytes, loader);
        } catch (IOException e) {
            throw new Refusal("%s cannot be deserialized: %s; write it with ObjectOutputStream, using the same jars and the same "
                    + "version of Flink", file.name(), e);
        }
    }
}
