package weir.plan;

import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.flink.api.common.typeutils.TypeSerializerSnapshot;
import org.apache.flink.core.memory.DataOutputSerializer;
import org.apache.flink.runtime.state.KeyedBackendSerializationProxy;
import org.apache.flink.runtime.state.metainfo.StateMetaInfoSnapshot;
import org.apache.flink.runtime.state.metainfo.StateMetaInfoSnapshot.BackendStateType;
import org.apache.flink.runtime.state.metainfo.StateMetaInfoSnapshot.CommonOptionsKeys;
import org.apache.flink.runtime.state.metainfo.StateMetaInfoSnapshot.CommonSerializerKeys;

/**
 * A keyed state or a timer queue of one subtask in a savepoint of Flink, with the snapshots of its
 * serializers. A queue has only `keys`, which are its timers.
 */
public record SavedState(
        String name, Kind kind, TypeSerializerSnapshot<?> keys, TypeSerializerSnapshot<?> namespaces, TypeSerializerSnapshot<?> values) {

    /** A VALUE is also a reducing or aggregating state. ASYNCHRONOUS is any state of Flink 2's other API. */
    public enum Kind { VALUE, LIST, MAP, TIMERS, ASYNCHRONOUS }

    /** In the order of their numbers in a canonical savepoint. */
    public static List<SavedState> listOf(KeyedBackendSerializationProxy<?> header) {
        List<SavedState> states = new ArrayList<>();
        for (StateMetaInfoSnapshot saved : header.getStateMetaInfoSnapshots()) {
            TypeSerializerSnapshot<?> values = saved.getTypeSerializerSnapshot(CommonSerializerKeys.VALUE_SERIALIZER);
            states.add(saved.getBackendStateType() == BackendStateType.PRIORITY_QUEUE
                    ? new SavedState(saved.getName(), Kind.TIMERS, values, null, null)
                    : new SavedState(saved.getName(), kindOf(saved), header.getKeySerializerSnapshot(),
                            saved.getTypeSerializerSnapshot(CommonSerializerKeys.NAMESPACE_SERIALIZER), values));
        }
        return states;
    }

    private static Kind kindOf(StateMetaInfoSnapshot saved) {
        if (saved.getBackendStateType() != BackendStateType.KEY_VALUE) {
            return Kind.ASYNCHRONOUS;
        }
        String type = saved.getOption(CommonOptionsKeys.KEYED_STATE_TYPE);
        return "LIST".equals(type) ? Kind.LIST : "MAP".equals(type) ? Kind.MAP : Kind.VALUE;
    }

    /** The beginning of the name of its space in a chain. */
    public String prefixFor(String operator) {
        return operator + (kind == Kind.TIMERS ? "/timers/" : "/state/");
    }

    /** The serialized snapshots by their roles, as a chain keeps them. That of the values comes last. */
    public Map<String, byte[]> rolesFor(String operator) throws IOException {
        String role = prefixFor(operator) + name;
        Map<String, byte[]> roles = new LinkedHashMap<>();
        roles.put(role + "/key", bytesOf(keys));
        if (kind != Kind.TIMERS) {
            roles.put(role + "/namespace", bytesOf(namespaces));
            roles.put(role + "/value", bytesOf(values));
        }
        return roles;
    }

    private static byte[] bytesOf(TypeSerializerSnapshot<?> snapshot) throws IOException {
        DataOutputSerializer out = new DataOutputSerializer(256);
        TypeSerializerSnapshot.writeVersionedSnapshot(out, snapshot);
        return out.getCopyOfBuffer();
    }
}
