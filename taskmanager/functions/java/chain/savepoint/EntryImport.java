package weir.host;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.apache.flink.api.common.typeutils.TypeSerializer;
import org.apache.flink.api.common.typeutils.base.ListSerializer;
import org.apache.flink.api.common.typeutils.base.MapSerializer;
import org.apache.flink.core.memory.DataInputDeserializer;
import org.apache.flink.core.memory.DataOutputSerializer;
import org.apache.flink.runtime.state.CompositeKeySerializationUtils;
import org.apache.flink.runtime.state.KeyGroupRange;
import org.apache.flink.runtime.state.KeyGroupRangeAssignment;
import org.apache.flink.runtime.state.Keyed;
import weir.plan.SavedState;

/**
 * Writes the entries of one subtask of Flink to the engine. Canonical and RocksDB savepoints have the same entries:
 *
 * <pre>
 * state   key group, key, namespace            the value, or a list's elements with a comma between them
 * map     key group, key, namespace, map key   a flag for null, and the value
 * timer   key group, timer                     nothing
 * </pre>
 *
 * <p>If key and namespace both vary in length, each is followed by its length. The entries of one map are adjacent.
 * The serialized bytes are kept. They are decoded only to find where they end, and to notice damage.
 */
final class EntryImport {
    private static final int LIST_DELIMITER = ',';

    /** A queue has only `keys`. `values` reads a list's elements or a map's values. */
    private record Target(SavedState state, Space space, int valueId, TypeSerializer<?> keys, TypeSerializer<?> namespaces,
            TypeSerializer<?> mapKeys, TypeSerializer<?> values, CollectionWriter collections) {}

    private final int savedGroups;
    private final int groups;
    private final KeyGroupRange own;
    private final ImportProgress progress;
    private final List<Target> targets = new ArrayList<>();
    private final DataInputDeserializer in = new DataInputDeserializer();
    private final DataOutputSerializer valueBytes = new DataOutputSerializer(256);

    // These describe the key that was read last.
    private final DataOutputSerializer keyBytes = new DataOutputSerializer(64);
    private Target target;
    private byte[] savedKey;
    /** Where the map's key begins in `savedKey`. */
    private int prefixBytes;
    private int group;
    /** Its list or map has been begun, and is not complete yet. */
    private boolean isCollecting;

    /** `own` has this subtask's part of the job's `groups`. */
    EntryImport(int savedGroups, int groups, KeyGroupRange own, ImportProgress progress) {
        this.savedGroups = savedGroups;
        this.groups = groups;
        this.own = own;
        this.progress = progress;
    }

    /** States are numbered in the order of these calls. */
    void declare(SavedState state, Space space, int valueId) {
        TypeSerializer<?> keys = state.keys().restoreSerializer();
        if (state.kind() == SavedState.Kind.TIMERS) {
            targets.add(new Target(state, space, valueId, keys, null, null, null, null));
            return;
        }
        TypeSerializer<?> values = state.values().restoreSerializer();
        TypeSerializer<?> mapKeys = null;
        if (state.kind() == SavedState.Kind.MAP) {
            mapKeys = ((MapSerializer<?, ?>) values).getKeySerializer();
            values = ((MapSerializer<?, ?>) values).getValueSerializer();
        } else if (state.kind() == SavedState.Kind.LIST) {
            values = ((ListSerializer<?>) values).getElementSerializer();
        }
        targets.add(new Target(state, space, valueId, keys, state.namespaces().restoreSerializer(), mapKeys, values,
                new CollectionWriter(space, valueId)));
    }

    /** The bytes that precede all entries of a key group. */
    byte[] prefixOf(int savedGroup) {
        byte[] prefix = new byte[groupBytes()];
        CompositeKeySerializationUtils.serializeKeyGroup(savedGroup, prefix);
        return prefix;
    }

    int savedGroupOf(byte[] key) throws IOException {
        in.setBuffer(key);
        return CompositeKeySerializationUtils.readKeyGroup(groupBytes(), in);
    }

    private int groupBytes() {
        return CompositeKeySerializationUtils.computeRequiredBytesInKeyGroupPrefix(savedGroups);
    }

    void add(int state, byte[] key, byte[] value) throws IOException {
        progress.noteSeen();
        Target next = targets.get(state);
        boolean continuesMap = next == target && next.mapKeys != null && key.length >= prefixBytes
                && Arrays.equals(key, 0, prefixBytes, savedKey, 0, prefixBytes);
        if (!continuesMap) {
            finish();
            target = next;
            readKey(key);
        }
        if (!own.contains(group)) {
            return;
        }
        progress.noteImported(key.length + value.length);
        switch (target.state.kind()) {
            case TIMERS -> target.space.writeTimer(group, keyBytes, true);
            case MAP -> addMapEntry(key, value);
            case LIST -> addElements(value);
            default -> writeValue(value);
        }
    }

    private void readKey(byte[] saved) throws IOException {
        savedKey = saved;
        keyBytes.clear();
        int savedGroup = savedGroupOf(saved);
        Object key;
        if (target.state.kind() == SavedState.Kind.TIMERS) {
            key = ((Keyed<?>) copyKeyPart(target.keys, false)).getKey();
        } else {
            boolean hasLengths = CompositeKeySerializationUtils.isAmbiguousKeyPossible(target.keys, target.namespaces);
            key = copyKeyPart(target.keys, hasLengths);
            copyKeyPart(target.namespaces, hasLengths);
        }
        prefixBytes = in.getPosition();
        if (KeyGroupRangeAssignment.assignToKeyGroup(key, savedGroups) != savedGroup) {
            throw new IncompatibleState("a key of its state \"" + target.state.name() + "\" is in the wrong key group of Flink's savepoint; either "
                    + "the savepoint is damaged, or the hashCode() of " + key.getClass().getName() + " has changed or differs between JVMs");
        }
        group = savedGroups == groups ? savedGroup : KeyGroupRangeAssignment.assignToKeyGroup(key, groups);
    }

    private Object copyKeyPart(TypeSerializer<?> serializer, boolean hasLength) throws IOException {
        int start = in.getPosition();
        Object part = serializer.deserialize(in);
        int length = in.getPosition() - start;
        keyBytes.write(savedKey, start, length);
        if (hasLength) {
            CompositeKeySerializationUtils.readVariableIntBytes(in, length);
        }
        return part;
    }

    private void writeValue(byte[] value) throws IOException {
        in.setBuffer(value);
        target.values.deserialize(in);
        valueBytes.clear();
        valueBytes.writeInt(target.valueId);
        valueBytes.write(value);
        target.space.write(group, keyBytes, valueBytes);
    }

    private void addElements(byte[] value) throws IOException {
        in.setBuffer(value);
        while (in.available() > 0) {
            int start = in.getPosition();
            target.values.deserialize(in);
            collection().addElement(value, start, in.getPosition() - start);
            if (in.available() > 0 && in.readByte() != LIST_DELIMITER) {
                throw new IOException("two elements of the list \"" + target.state.name() + "\" have no delimiter between them");
            }
        }
    }

    /** RocksDB may keep the bytes of a null after its flag. */
    private void addMapEntry(byte[] key, byte[] value) throws IOException {
        in.setBuffer(key, prefixBytes, key.length - prefixBytes);
        target.mapKeys.deserialize(in);
        in.setBuffer(value);
        if (!in.readBoolean()) {
            target.values.deserialize(in);
        }
        collection().addEntry(Arrays.copyOfRange(key, prefixBytes, key.length), in.available() == 0 ? value : Arrays.copyOf(value, in.getPosition()));
    }

    private CollectionWriter collection() throws IOException {
        if (!isCollecting) {
            isCollecting = true;
            target.collections.begin(group, keyBytes.getSharedBuffer(), 0, keyBytes.length());
        }
        return target.collections;
    }

    /** Completes the list or map of the last key. */
    void finish() throws IOException {
        if (isCollecting) {
            isCollecting = false;
            target.collections.finish();
        }
    }
}
