package weir.host;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import org.apache.flink.api.common.state.StateDescriptor;
import org.apache.flink.api.common.typeutils.TypeSerializer;
import org.apache.flink.api.common.typeutils.base.ListSerializer;
import org.apache.flink.runtime.state.internal.InternalAppendingState;
import org.apache.flink.runtime.state.internal.InternalKvState;

/**
 * Makes a state of the heap backend behave like one of RocksDB, for programs that have chosen that:
 * no object is shared between the state and the program. {@link SortedBytesMap} does that for maps.
 */
@SuppressWarnings("unchecked")
final class CopyingState implements InvocationHandler {
    private final InternalKvState<?, ?, Object> state;
    private final StateDescriptor.Type type;
    private final TypeSerializer<Object> whole;
    /** Of a list's elements. Otherwise the same as `whole`. */
    private final TypeSerializer<Object> values;

    private CopyingState(Object state, StateDescriptor.Type type) {
        this.state = (InternalKvState<?, ?, Object>) state;
        this.type = type;
        whole = this.state.getValueSerializer();
        Object parts = whole;
        values = type == StateDescriptor.Type.LIST ? ((ListSerializer<Object>) parts).getElementSerializer() : whole;
    }

    static <T> T wrap(T state, StateDescriptor.Type type) {
        Class<?> own = state.getClass();
        return (T) Proxy.newProxyInstance(own.getClassLoader(), own.getInterfaces(), new CopyingState(state, type));
    }

    @Override
    public Object invoke(Object self, Method method, Object[] arguments) throws Throwable {
        try {
            return type == StateDescriptor.Type.AGGREGATING ? aggregate(method, arguments) : access(method, arguments);
        } catch (InvocationTargetException e) {
            throw e.getCause();
        }
    }

    private Object access(Method method, Object[] arguments) throws ReflectiveOperationException {
        switch (method.getName()) {
            case "update", "updateInternal", "addAll" -> arguments[0] = copy(whole, arguments[0]);
            case "add" -> arguments[0] = copy(values, arguments[0]);
            default -> { }
        }
        Object result = method.invoke(state, arguments);
        return switch (method.getName()) {
            case "value", "get", "getInternal" -> copy(whole, result);
            default -> result;
        };
    }

    /** The user's function sees the accumulator, and may keep it or put its input into it. */
    private Object aggregate(Method method, Object[] arguments) throws Exception {
        InternalAppendingState<?, ?, ?, Object, ?> aggregating = (InternalAppendingState<?, ?, ?, Object, ?>) state;
        Object before = method.getName().equals("get") ? copy(whole, aggregating.getInternal()) : null;
        Object result = method.invoke(state, arguments);
        Object kept = method.getName().equals("add") ? copy(whole, aggregating.getInternal()) : before;
        if (kept != null) {
            aggregating.updateInternal(kept);
        }
        return result;
    }

    private static Object copy(TypeSerializer<Object> serializer, Object object) {
        return object == null ? null : serializer.copy(object);
    }
}
