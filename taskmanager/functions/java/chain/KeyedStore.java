package weir.host;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.RunnableFuture;
import org.apache.flink.api.common.state.State;
import org.apache.flink.api.common.state.StateDescriptor;
import org.apache.flink.api.common.typeutils.TypeSerializer;
import org.apache.flink.core.memory.DataInputDeserializer;
import org.apache.flink.core.memory.DataOutputSerializer;
import org.apache.flink.runtime.checkpoint.CheckpointOptions;
import org.apache.flink.runtime.jobgraph.OperatorID;
import org.apache.flink.runtime.state.AbstractKeyedStateBackend;
import org.apache.flink.runtime.state.CheckpointStreamFactory;
import org.apache.flink.runtime.state.DoneFuture;
import org.apache.flink.runtime.state.InternalKeyContext;
import org.apache.flink.runtime.state.KeyGroupedInternalPriorityQueue;
import org.apache.flink.runtime.state.Keyed;
import org.apache.flink.runtime.state.KeyedStateHandle;
import org.apache.flink.runtime.state.PriorityComparable;
import org.apache.flink.runtime.state.RegisteredKeyValueStateBackendMetaInfo;
import org.apache.flink.runtime.state.SnapshotResult;
import org.apache.flink.runtime.state.StateBackend;
import org.apache.flink.runtime.state.StateSnapshotTransformer.StateSnapshotTransformFactory;
import org.apache.flink.runtime.state.hashmap.HashMapStateBackend;
import org.apache.flink.runtime.state.heap.HeapPriorityQueueElement;
import org.apache.flink.runtime.state.heap.StateTable;
import org.apache.flink.runtime.state.heap.WeirHeapBackend;
import weir.plan.Plan;

/**
 * The keyed state of a chain. Flink's heap backend provides all kinds of state and their TTL. Its
 * tables and timer queues are write-back caches over entries that the engine keeps.
 */
final class KeyedStore {
    private static final int RECORDS_PER_LOOK = 64;
    private static final int READ_KEYS = 0;
    private static final int READ_FIRST_PAGE = 1;
    private static final int READ_NEXT_PAGE = 2;

    private final Engine engine;
    private final Serializers serializers;
    private final ClassLoader loader;
    private final int entriesMax;
    private final boolean copiesState;
    private final HeapWatch heap = new HeapWatch();
    private final List<CachedTable<?, ?, ?>> tables = new CopyOnWriteArrayList<>();
    private final List<CachedTimers<?>> timerQueues = new ArrayList<>();
    private int records;

    KeyedStore(Engine engine, Serializers serializers, ClassLoader loader, Plan plan) {
        this.engine = engine;
        this.serializers = serializers;
        this.loader = loader;
        entriesMax = plan.cachedEntriesMax() > 0 ? plan.cachedEntriesMax() : Integer.MAX_VALUE;
        copiesState = plan.copiesState();
    }

    /**
     * Only the chain's thread may ask the engine. So if other threads use an operator's state, all of it is
     * read now, and never evicted. These threads must be idle during a snapshot.
     */
    @SuppressWarnings("serial")
    StateBackend backendOf(OperatorID operator, boolean isUsedByOtherThreads) {
        return new HashMapStateBackend() {
            @Override
            public <K> AbstractKeyedStateBackend<K> createKeyedStateBackend(KeyedStateBackendParameters<K> parameters) throws IOException {
                return new Backend<>(parameters, operator, isUsedByOtherThreads ? readAll(operator) : null);
            }
        };
    }

    private Map<String, Space> readAll(OperatorID operator) throws IOException {
        Map<String, Space> spaces = new HashMap<>();
        for (String name : serializers.namesBetween(operator.toHexString() + "/state/", "/key")) {
            spaces.put(name, new Space(operator, "state", name).pin());
        }
        return spaces;
    }

    /** Writes all changes to the engine. */
    void flush() throws IOException {
        for (CachedTable<?, ?, ?> table : tables) {
            table.flush();
        }
        for (CachedTimers<?> timers : timerQueues) {
            timers.flush();
        }
    }

    void afterRecord() throws IOException {
        if (tables.isEmpty() || entriesMax == Integer.MAX_VALUE && ++records % RECORDS_PER_LOOK != 0) {
            return;
        }
        boolean isHeapFull = heap.hasFilledUp();
        for (CachedTable<?, ?, ?> table : tables) {
            if (table.mayEvict() && (isHeapFull || table.cachedEntries() > entriesMax)) {
                table.evict();
                engine.sendEdits();
            }
        }
    }

    /** The engine's entries of one state or timer queue. */
    final class Space {
        private final String role;
        private final String name;
        private final long number;
        private final boolean wasRestored;
        /** Null unless the space is pinned. Then it has the stored keys and values, until they are scanned. */
        private List<DataInputDeserializer> pinned;

        private Space(OperatorID operator, String kind, String name) {
            this.name = name;
            role = operator.toHexString() + "/" + kind + "/" + name;
            number = hash(role) >>> 1;
            wasRestored = serializers.has(role + "/key");
        }

        private Space pin() throws IOException {
            List<DataInputDeserializer> entries = new ArrayList<>();
            if (wasRestored) {
                scan((key, value) -> entries.add(key) && entries.add(value));
            }
            pinned = entries;
            return this;
        }

        boolean isPinned() {
            return pinned != null;
        }

        /** False if the engine has no entries of it yet. */
        boolean wasRestored() {
            return wasRestored;
        }

        /** `part` is "key" for one serializer of each space. */
        <T> TypeSerializer<T> keySerializer(String part, TypeSerializer<T> given) throws IOException {
            return serializers.forKeys(role + "/" + part, given, "the " + part + "s of its state \"" + name + "\"", loader);
        }

        <T> Serializers.Versions<T> valueSerializers(TypeSerializer<T> given) throws IOException {
            return serializers.forValues(role + "/value", given, "the values of its state \"" + name + "\"", loader);
        }

        /** True if the cache may take more entries from a scan. */
        boolean hasRoom(int cachedEntries) {
            return isPinned() || cachedEntries < entriesMax && !heap.isFull();
        }

        /** Erases the entry if the value is null. */
        void write(int keyGroup, DataOutputSerializer key, DataOutputSerializer value) {
            engine.edit(number, keyGroup, key.getSharedBuffer(), key.length(), value == null ? null : value.getSharedBuffer(),
                    value == null ? 0 : value.length());
        }

        /** The stored value, or null. */
        byte[] read(int keyGroup, DataOutputSerializer key) {
            In reply = engine.read(out -> out.u8(READ_KEYS).i32(1).i64(number).i32(keyGroup).bytes(key.getCopyOfBuffer()));
            reply.i32();
            return reply.item();
        }

        /** Returns false if the visitor has ended the scan. */
        boolean scan(Visitor visitor) throws IOException {
            if (isPinned()) {
                for (int i = 0; i < pinned.size(); i += 2) {
                    visitor.visit(pinned.get(i), pinned.get(i + 1));
                }
                pinned = List.of();
                return true;
            }
            In page = engine.read(out -> out.u8(READ_FIRST_PAGE).i64(number));
            while (true) {
                for (int left = page.i32(); left > 0; left--) {
                    if (!visitor.visit(view(page), view(page))) {
                        return false;
                    }
                }
                if (page.u8() == 0) {
                    return true;
                }
                page = engine.read(out -> out.u8(READ_NEXT_PAGE));
            }
        }
    }

    interface Visitor {
        /** Returns false to end the scan. */
        boolean visit(DataInputDeserializer key, DataInputDeserializer value) throws IOException;
    }

    private static DataInputDeserializer view(In in) {
        int length = in.i32();
        return new DataInputDeserializer(in.data, in.skip(length), length);
    }

    /** FNV-1a. The result is stored. */
    private static long hash(String text) {
        long hash = 0xcbf29ce484222325L;
        for (byte each : text.getBytes(UTF_8)) {
            hash = (hash ^ each & 0xff) * 0x100000001b3L;
        }
        return hash;
    }

    private final class Backend<K> extends WeirHeapBackend<K> {
        private final OperatorID operator;
        private final Map<String, CachedTimers<?>> queues = new HashMap<>();

        /** `restored` is null unless the operator's states are pinned. */
        Backend(StateBackend.KeyedStateBackendParameters<K> parameters, OperatorID operator, Map<String, Space> restored) {
            super(parameters, new Tables<K>() {
                @Override
                public <N, V> StateTable<K, N, V> newStateTable(
                        InternalKeyContext<K> keys, RegisteredKeyValueStateBackendMetaInfo<N, V> state, TypeSerializer<K> serializer) {
                    try {
                        Space space = new Space(operator, "state", state.getName());
                        if (restored != null) {
                            space = space.wasRestored ? restored.remove(state.getName()) : space.pin();
                        }
                        CachedTable<K, N, V> table = new CachedTable<>(keys, state, serializer, space);
                        tables.add(table);
                        return table;
                    } catch (IOException e) {
                        throw new UncheckedIOException(e);
                    }
                }
            });
            this.operator = operator;
        }

        @Override
        public <N, V, E, S extends State, I extends S> I createOrUpdateInternalState(TypeSerializer<N> namespaces,
                StateDescriptor<S, V> descriptor, StateSnapshotTransformFactory<E> transforms, boolean allowsFutureUpdates) throws Exception {
            I state = super.createOrUpdateInternalState(namespaces, descriptor, transforms, allowsFutureUpdates);
            return copiesState ? CopyingState.wrap(state, descriptor.getType()) : state;
        }

        @Override
        @SuppressWarnings("unchecked")
        public <T extends HeapPriorityQueueElement & PriorityComparable<? super T> & Keyed<?>> KeyGroupedInternalPriorityQueue<T> create(
                String name, TypeSerializer<T> serializer) {
            if (!queues.containsKey(name)) {
                try {
                    queues.put(name, new CachedTimers<>(keyGroupRange, numberOfKeyGroups, serializer, new Space(operator, "timers", name)));
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
                timerQueues.add(queues.get(name));
            }
            return (KeyGroupedInternalPriorityQueue<T>) queues.get(name);
        }

        @Override
        public <T extends HeapPriorityQueueElement & PriorityComparable<? super T> & Keyed<?>> KeyGroupedInternalPriorityQueue<T> create(
                String name, TypeSerializer<T> serializer, boolean allowsFutureUpdates) {
            return create(name, serializer);
        }

        /** The engine takes the snapshot, after {@link KeyedStore#flush}. */
        @Override
        public RunnableFuture<SnapshotResult<KeyedStateHandle>> snapshot(
                long checkpoint, long timestamp, CheckpointStreamFactory streams, CheckpointOptions options) {
            return DoneFuture.of(SnapshotResult.empty());
        }
    }
}
