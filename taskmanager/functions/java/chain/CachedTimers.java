package weir.host;

import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import org.apache.flink.api.common.typeutils.TypeSerializer;
import org.apache.flink.core.memory.DataOutputSerializer;
import org.apache.flink.runtime.state.KeyExtractorFunction;
import org.apache.flink.runtime.state.KeyGroupRange;
import org.apache.flink.runtime.state.KeyGroupRangeAssignment;
import org.apache.flink.runtime.state.Keyed;
import org.apache.flink.runtime.state.PriorityComparable;
import org.apache.flink.runtime.state.PriorityComparator;
import org.apache.flink.runtime.state.heap.HeapPriorityQueueElement;
import org.apache.flink.runtime.state.heap.HeapPriorityQueueSet;

/** Flink's queue of timers, which notes its changes for the engine. All timers stay in the heap. */
final class CachedTimers<T extends HeapPriorityQueueElement & PriorityComparable<? super T> & Keyed<?>> extends HeapPriorityQueueSet<T> {
    private static final int FIRST_CAPACITY = 128;

    private final KeyedStore.Space space;
    private final TypeSerializer<T> serializer;
    private final int keyGroups;
    /** True for an added timer. One that comes and goes between two flushes is never sent. */
    private Map<T, Boolean> changes = new HashMap<>();
    /** While the engine has no timers, all in the queue are changes, and need no list. */
    private boolean isAnyStored;

    CachedTimers(KeyGroupRange range, int keyGroups, TypeSerializer<T> given, KeyedStore.Space space) throws IOException {
        super(PriorityComparator.forPriorityComparableObjects(), KeyExtractorFunction.forKeyedObjects(), FIRST_CAPACITY, range, keyGroups);
        this.space = space;
        this.keyGroups = keyGroups;
        serializer = space.keySerializer("key", given);
        if (space.wasRestored()) {
            space.scan((key, value) -> {
                super.add(serializer.deserialize(key));
                return true;
            });
        }
        isAnyStored = !isEmpty();
    }

    @Override
    public boolean add(T timer) {
        int before = size();
        boolean isHead = super.add(timer);
        noteChange(timer, before);
        return isHead;
    }

    @Override
    public boolean remove(T timer) {
        int before = size();
        boolean wasHead = super.remove(timer);
        noteChange(timer, before);
        return wasHead;
    }

    @Override
    public T poll() {
        int before = size();
        T timer = super.poll();
        noteChange(timer, before);
        return timer;
    }

    private void noteChange(T timer, int sizeBefore) {
        if (isAnyStored && size() != sizeBefore && changes.remove(timer) == null) {
            changes.put(timer, size() > sizeBefore);
        }
    }

    void flush() throws IOException {
        if (!isAnyStored) {
            iterator().forEachRemaining(timer -> changes.put(timer, true));
        }
        DataOutputSerializer key = new DataOutputSerializer(64);
        DataOutputSerializer empty = new DataOutputSerializer(1);
        for (Map.Entry<T, Boolean> change : changes.entrySet()) {
            key.clear();
            serializer.serialize(change.getKey(), key);
            space.write(KeyGroupRangeAssignment.assignToKeyGroup(change.getKey().getKey(), keyGroups), key, change.getValue() ? empty : null);
        }
        changes = new HashMap<>();
        isAnyStored = !isEmpty();
    }
}
