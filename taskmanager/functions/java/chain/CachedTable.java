package weir.host;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.apache.flink.api.common.typeutils.TypeSerializer;
import org.apache.flink.api.java.tuple.Tuple2;
import org.apache.flink.core.memory.DataInputDeserializer;
import org.apache.flink.core.memory.DataOutputSerializer;
import org.apache.flink.runtime.state.InternalKeyContext;
import org.apache.flink.runtime.state.IterableStateSnapshot;
import org.apache.flink.runtime.state.KeyGroupRangeAssignment;
import org.apache.flink.runtime.state.RegisteredKeyValueStateBackendMetaInfo;
import org.apache.flink.runtime.state.StateEntry;
import org.apache.flink.runtime.state.StateTransformationFunction;
import org.apache.flink.runtime.state.heap.StateMap;
import org.apache.flink.runtime.state.heap.StateTable;
import org.apache.flink.runtime.state.internal.InternalKvState.StateIncrementalVisitor;
import weir.host.Cells.Cell;

/**
 * One keyed state, as a write-back cache over the engine's entries. A read counts as a write, because
 * programs change the objects of Flink's heap backend without calling update(). While the cache is
 * complete, a miss needs no request.
 */
final class CachedTable<K, N, S> extends StateTable<K, N, S> {
    private final KeyedStore.Space space;
    private final TypeSerializer<K> keys;
    private final TypeSerializer<N> namespaces;
    private final Serializers.Versions<S> values;
    private final Cells<K, N, S> cells = new Cells<>();
    private final DataOutputSerializer keyBytes = new DataOutputSerializer(64);
    private final DataOutputSerializer valueBytes = new DataOutputSerializer(256);
    /** Every entry of the engine has a cell. */
    private boolean isComplete;

    CachedTable(InternalKeyContext<K> context, RegisteredKeyValueStateBackendMetaInfo<N, S> state, TypeSerializer<K> keySerializer,
            KeyedStore.Space space) throws IOException {
        super(context, state, keySerializer);
        this.space = space;
        keys = space.keySerializer("key", keySerializer);
        namespaces = space.keySerializer("namespace", state.getNamespaceSerializer());
        values = space.valueSerializers(state.getStateSerializer());
        isComplete = !space.wasRestored() || space.scan(this::preload);
    }

    private boolean preload(DataInputDeserializer key, DataInputDeserializer value) throws IOException {
        Cell<K, N, S> cell = cells.add(keys.deserialize(key), namespaces.deserialize(key));
        cell.state = decode(value);
        cell.isStored = true;
        return space.hasRoom(cells.size());
    }

    // --- the engine's entries ---

    private S decode(DataInputDeserializer value) throws IOException {
        return values.readers().get(value.readInt()).deserialize(value);
    }

    private int encodeKey(K key, N namespace) throws IOException {
        keyBytes.clear();
        keys.serialize(key, keyBytes);
        namespaces.serialize(namespace, keyBytes);
        return KeyGroupRangeAssignment.assignToKeyGroup(key, keyContext.getNumberOfKeyGroups());
    }

    private Cell<K, N, S> fetch(K key, N namespace) {
        try {
            byte[] stored = space.read(encodeKey(key, namespace), keyBytes);
            Cell<K, N, S> cell = cells.add(key, namespace);
            cell.isStored = stored != null;
            cell.state = stored != null ? decode(new DataInputDeserializer(stored)) : null;
            return cell;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void writeBack(Cell<K, N, S> cell) {
        try {
            valueBytes.clear();
            if (cell.state != null) {
                valueBytes.writeInt(values.id());
                values.writer().serialize(cell.state, valueBytes);
            }
            space.write(encodeKey(cell.key, cell.namespace), keyBytes, cell.state != null ? valueBytes : null);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        cell.isStored = cell.state != null;
        cell.isDirty = false;
    }

    void flush() {
        cells.removeIf(cell -> {
            if (cell.isDirty && (cell.state != null || cell.isStored)) {
                writeBack(cell);
            }
            return cell.state == null;
        });
    }

    boolean mayEvict() {
        return !space.isPinned();
    }

    void evict() {
        flush();
        isComplete &= cells.size() == 0;
        cells.clear();
    }

    int cachedEntries() {
        return cells.size();
    }

    // --- the current key ---

    private K currentKey() {
        return Objects.requireNonNull(keyContext.getCurrentKey(), "no key is set; keyed state is available only in a keyed context");
    }

    /** Returns null if the entry is absent and has no cell. */
    private Cell<K, N, S> touch(K key, N namespace) {
        Cell<K, N, S> cell = cells.find(key, namespace);
        if (cell == null && !isComplete) {
            cell = fetch(key, namespace);
        }
        if (cell != null) {
            cell.isDirty = true;
        }
        return cell;
    }

    private Cell<K, N, S> touchOrAdd(N namespace) {
        Cell<K, N, S> cell = touch(currentKey(), namespace);
        if (cell == null) {
            cell = cells.add(currentKey(), namespace);
            cell.isDirty = true;
        }
        return cell;
    }

    private void erase(Cell<K, N, S> cell) {
        cell.state = null;
        cell.isDirty = true;
        if (!cell.isStored && isComplete) {
            cells.remove(cell);
        }
    }

    @Override
    public S get(N namespace) {
        return get(currentKey(), namespace);
    }

    @Override
    public S get(K key, N namespace) {
        Cell<K, N, S> cell = touch(key, namespace);
        return cell != null ? cell.state : null;
    }

    @Override
    public boolean containsKey(N namespace) {
        return get(namespace) != null;
    }

    @Override
    public void put(N namespace, S state) {
        touchOrAdd(namespace).state = state;
    }

    @Override
    public void remove(N namespace) {
        removeAndGetOld(namespace);
    }

    @Override
    public S removeAndGetOld(N namespace) {
        Cell<K, N, S> cell = touch(currentKey(), namespace);
        if (cell == null) {
            return null;
        }
        S old = cell.state;
        erase(cell);
        return old;
    }

    @Override
    public <T> void transform(N namespace, T value, StateTransformationFunction<S, T> transformation) throws Exception {
        Cell<K, N, S> cell = touchOrAdd(namespace);
        cell.state = transformation.apply(cell.state, value);
    }

    // --- all keys ---

    @Override
    public Stream<Tuple2<K, N>> getKeysAndNamespaces() {
        List<Tuple2<K, N>> found = new ArrayList<>();
        for (int bucket = 0; bucket < cells.bucketCount(); bucket++) {
            for (Cell<K, N, S> cell = cells.firstOfBucket(bucket); cell != null; cell = cell.next()) {
                if (cell.state != null) {
                    found.add(Tuple2.of(cell.key, cell.namespace));
                }
            }
        }
        try {
            if (!isComplete) {
                space.scan((key, value) -> {
                    Tuple2<K, N> stored = Tuple2.of(keys.deserialize(key), namespaces.deserialize(key));
                    return cells.find(stored.f0, stored.f1) != null || found.add(stored);
                });
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return found.stream();
    }

    @Override
    public Stream<K> getKeys(N namespace) {
        return getKeysAndNamespaces().filter(entry -> entry.f1.equals(namespace)).map(entry -> entry.f0);
    }

    @Override
    public Iterator<StateEntry<K, N, S>> iterator() {
        return getKeysAndNamespaces().<StateEntry<K, N, S>>map(entry -> touch(entry.f0, entry.f1)).iterator();
    }

    @Override
    public int size() {
        return (int) getKeysAndNamespaces().count();
    }

    @Override
    public int sizeOfNamespace(Object namespace) {
        return (int) getKeysAndNamespaces().filter(entry -> entry.f1.equals(namespace)).count();
    }

    /** Lets the TTL's cleanup visit the cached entries, a few buckets at a time. */
    @Override
    public StateIncrementalVisitor<K, N, S> getStateIncrementalVisitor(int recommendedCount) {
        return new StateIncrementalVisitor<>() {
            private int bucket;

            @Override
            public boolean hasNext() {
                return bucket < cells.bucketCount();
            }

            @Override
            public Collection<StateEntry<K, N, S>> nextEntries() {
                List<StateEntry<K, N, S>> entries = new ArrayList<>();
                for (int left = 4 * recommendedCount; left > 0 && entries.size() < recommendedCount && hasNext(); left--) {
                    for (Cell<K, N, S> cell = cells.firstOfBucket(bucket++); cell != null; cell = cell.next()) {
                        if (cell.state != null) {
                            entries.add(cell);
                        }
                    }
                }
                return entries;
            }

            @Override
            public void remove(StateEntry<K, N, S> entry) {
                erase((Cell<K, N, S>) entry);
            }

            @Override
            public void update(StateEntry<K, N, S> entry, S state) {
                touch(entry.getKey(), entry.getNamespace()).state = state;
            }
        };
    }

    /** The superclass asks for one map for each key group, but all methods that would use them are overridden. */
    @Override
    protected StateMap<K, N, S> createStateMap() {
        return null;
    }

    @Override
    public IterableStateSnapshot<K, N, S> stateSnapshot() {
        throw new UnsupportedOperationException("the engine takes the snapshots");
    }
}
