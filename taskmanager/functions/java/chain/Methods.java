package weir.host;

import java.lang.invoke.MethodType;
import java.lang.reflect.Executable;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.Arrays;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.apache.flink.util.ExceptionUtils;

/** Calls and intercepts the public methods of connectors, whose classes only the job's jars have. */
final class Methods {
    private Methods() {}

    /** The target of a static method is its class. */
    static <T> T call(Object target, String name, Object... arguments) {
        Class<?> type = target instanceof Class<?> itself ? itself : target.getClass();
        Method method = Arrays.stream(type.getMethods()).filter(each -> each.getName().equals(name) && accepts(each, arguments)).findFirst()
                .orElseThrow(() -> new IllegalStateException(type.getSimpleName() + " has no method " + name));
        return invoke(method, target, arguments);
    }

    /** An object of a class in the package of `sibling`. */
    static Object create(Object sibling, String name, Object... arguments) {
        try {
            Class<?> type = sibling.getClass().getClassLoader().loadClass(sibling.getClass().getPackageName() + "." + name);
            return Arrays.stream(type.getConstructors()).filter(each -> accepts(each, arguments)).findFirst().orElseThrow().newInstance(arguments);
        } catch (ReflectiveOperationException failure) {
            throw new IllegalStateException(failure);
        }
    }

    static boolean has(Object target, String name) {
        return Arrays.stream(target.getClass().getMethods()).anyMatch(each -> each.getName().equals(name));
    }

    /** A proxy for the target's interfaces. The handler replaces the methods of that name; it gets the replaced method and the arguments. */
    static Object intercept(Object target, String name, BiFunction<Function<Object[], Object>, Object[], Object> handler) {
        return Proxy.newProxyInstance(target.getClass().getClassLoader(), target.getClass().getInterfaces(), (proxy, method, arguments) ->
                method.getName().equals(name) ? handler.apply(passed -> invoke(method, target, passed), arguments) : invoke(method, target, arguments));
    }

    private static boolean accepts(Executable method, Object[] arguments) {
        Class<?>[] types = MethodType.methodType(void.class, method.getParameterTypes()).wrap().parameterArray();
        return types.length == arguments.length && IntStream.range(0, types.length).allMatch(i -> types[i].isInstance(arguments[i]));
    }

    @SuppressWarnings("unchecked")
    private static <T> T invoke(Method method, Object target, Object[] arguments) {
        try {
            method.trySetAccessible(); // its class may not be public
            return (T) method.invoke(target, arguments);
        } catch (InvocationTargetException failure) {
            ExceptionUtils.rethrow(failure.getCause());
            throw new AssertionError(failure);
        } catch (IllegalAccessException failure) {
            throw new IllegalStateException(failure);
        }
    }
}
