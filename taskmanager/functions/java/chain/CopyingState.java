package weir.host;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.AbstractMap;
import java.util.Iterator;
import java.util.Map;
import java.util.function.Function;
import org.apache.flink.api.common.state.StateDescriptor;
import org.apache.flink.api.common.typeutils.TypeSerializer;
import org.apache.flink.api.common.typeutils.base.ListSerializer;
import org.apache.flink.api.common.typeutils.base.MapSerializer;
import org.apache.flink.runtime.state.internal.InternalAppendingState;
import org.apache.flink.runtime.state.internal.InternalKvState;

/**
 * Makes a state of the heap backend behave like one of RocksDB, for programs that have chosen that:
 * no object is shared between the state and the program.
 */
@SuppressWarnings("unchecked")
final class CopyingState implements InvocationHandler {
    private final InternalKvState<?, ?, Object> state;
    private final StateDescriptor.Type type;
    private final TypeSerializer<Object> whole;
    /** Of a list's elements or a map's values. Otherwise the same as `whole`. */
    private final TypeSerializer<Object> values;
    private final TypeSerializer<Object> keys;

    private CopyingState(Object state, StateDescriptor.Type type) {
        this.state = (InternalKvState<?, ?, Object>) state;
        this.type = type;
        whole = this.state.getValueSerializer();
        Object parts = whole;
        keys = type == StateDescriptor.Type.MAP ? ((MapSerializer<Object, Object>) parts).getKeySerializer() : null;
        values = switch (type) {
            case MAP -> ((MapSerializer<Object, Object>) parts).getValueSerializer();
            case LIST -> ((ListSerializer<Object>) parts).getElementSerializer();
            default -> whole;
        };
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
            case "update", "updateInternal", "addAll", "putAll" -> arguments[0] = copy(whole, arguments[0]);
            case "add" -> arguments[0] = copy(values, arguments[0]);
            case "put" -> {
                arguments[0] = copy(keys, arguments[0]);
                arguments[1] = copy(values, arguments[1]);
            }
            default -> { }
        }
        Object result = method.invoke(state, arguments);
        return switch (method.getName()) {
            case "value", "get", "getInternal" -> copy(arguments == null ? whole : values, result);
            case "keys" -> mapEach(result, key -> copy(keys, key));
            case "values" -> mapEach(result, value -> copy(values, value));
            case "entries" -> mapEach(result, this::copyEntry);
            case "iterator" -> map((Iterator<Object>) result, this::copyEntry);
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

    @SuppressWarnings("serial")
    private Object copyEntry(Object object) {
        Map.Entry<Object, Object> stored = (Map.Entry<Object, Object>) object;
        return new AbstractMap.SimpleEntry<>(copy(keys, stored.getKey()), copy(values, stored.getValue())) {
            @Override
            public Object setValue(Object value) {
                stored.setValue(copy(values, value));
                return super.setValue(value);
            }
        };
    }

    private static Iterable<Object> mapEach(Object items, Function<Object, Object> mapping) {
        return () -> map(((Iterable<Object>) items).iterator(), mapping);
    }

    private static Iterator<Object> map(Iterator<Object> items, Function<Object, Object> mapping) {
        return new Iterator<>() {
            @Override
            public boolean hasNext() {
                return items.hasNext();
            }

            @Override
            public Object next() {
                return mapping.apply(items.next());
            }

            @Override
            public void remove() {
                items.remove();
            }
        };
    }
}
