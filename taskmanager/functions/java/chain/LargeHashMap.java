package weir.host;

import java.nio.ByteBuffer;
import java.util.AbstractSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.Map;
import java.util.Set;

/**
 * A large map of a program that uses Flink's heap backend. Keys are compared by equals(), so the whole map
 * is loaded. Reading a mutable value counts as a write, since the program may change the object.
 */
final class LargeHashMap<K, V> extends SlotMap<K, V> {
    private final boolean isReadAWrite;
    /** Null unless different keys can have the same bytes, as two arrays do. Then it has the orders of all items. */
    private final Set<ByteBuffer> orders;
    private int lastSuffix;
    /** Null until the map is loaded. */
    private Map<K, Slot<K, V>> slots;

    /** `all` is null for a map that is stored. Otherwise it is taken over in place, which keeps its order. */
    @SuppressWarnings("unchecked")
    LargeHashMap(Items items, ValueCodec<Map<K, V>> codec, Map<K, V> all) {
        super(items, codec);
        isReadAWrite = !values.isImmutableType();
        orders = KeyIdentity.isEqualAsBytes(keys) ? null : new HashSet<>();
        if (all != null) {
            ((Map<K, Object>) all).replaceAll((key, value) -> new Slot<>(key, null, value));
            slots = (Map<K, Slot<K, V>>) all;
            slots.values().forEach(this::markDirty);
        }
    }

    @Override
    public void load() {
        if (slots == null) {
            Map<K, Slot<K, V>> all = new HashMap<>();
            items.forEach(item -> {
                Slot<K, V> slot = decode(item);
                claimOrder(slot.order);
                drop(all.put(slot.key, slot)); // RocksDB keeps equal keys apart if their bytes differ
            });
            slots = all;
        }
    }

    /** A serializer ignores what follows a key's bytes. */
    @Override
    byte[] claimOrder(byte[] bytes) {
        byte[] order = bytes;
        while (orders != null && !orders.add(ByteBuffer.wrap(order))) {
            order = ByteBuffer.allocate(bytes.length + Integer.BYTES).put(bytes).putInt(++lastSuffix).array();
        }
        return order;
    }

    @Override
    void noteErased(Slot<K, V> slot) {
        if (orders != null) {
            orders.remove(ByteBuffer.wrap(slot.order));
        }
    }

    private Map<K, Slot<K, V>> slots() {
        load();
        return slots;
    }

    private V expose(Slot<K, V> slot) {
        if (slot != null && isReadAWrite) {
            markDirty(slot);
        }
        return slot == null ? null : slot.value;
    }

    private V replace(Slot<K, V> slot, V value) {
        V old = slot.value;
        slot.value = value;
        markDirty(slot);
        return old;
    }

    private V drop(Slot<K, V> slot) {
        if (slot == null) {
            return null;
        }
        slot.isAbsent = true;
        return replace(slot, null);
    }

    @Override
    public int size() {
        return slots().size();
    }

    @Override
    public boolean containsKey(Object key) {
        return slots().containsKey(key);
    }

    @Override
    public V get(Object key) {
        return expose(slots().get(key));
    }

    @Override
    public V put(K key, V value) {
        Slot<K, V> slot = slots().get(key);
        if (slot == null) {
            slot = new Slot<>(key, null, null);
            slots.put(key, slot);
        }
        return replace(slot, value);
    }

    @Override
    public V remove(Object key) {
        return drop(slots().remove(key));
    }

    @Override
    public Set<Entry<K, V>> entrySet() {
        return new AbstractSet<>() {
            @Override
            public int size() {
                return LargeHashMap.this.size();
            }

            @Override
            public Iterator<Entry<K, V>> iterator() {
                return new Cursor();
            }
        };
    }

    /** As in Flink, the cleanup replaces the map, so that it disturbs no iterator. */
    @Override
    public Slice nextSlice() {
        if (!pace.isDue()) {
            return null;
        }
        pace.noteSlice(size());
        return sliceOf(slots.values(), expired -> {
            slots = new HashMap<>(slots);
            expired.forEach(slot -> {
                slots.remove(slot.key);
                slot.isAbsent = true; // an iterator may still show its value
                markDirty(slot);
            });
        });
    }

    private final class Cursor implements Iterator<Entry<K, V>> {
        private final Iterator<Slot<K, V>> inner = slots().values().iterator();
        private Slot<K, V> last;

        @Override
        public boolean hasNext() {
            return inner.hasNext();
        }

        @Override
        @SuppressWarnings("serial")
        public Entry<K, V> next() {
            Slot<K, V> slot = inner.next();
            last = slot;
            return new SimpleEntry<>(slot.key, slot.value) {
                @Override
                public V getValue() {
                    return slot.isAbsent ? super.getValue() : expose(slot);
                }

                @Override
                public V setValue(V value) {
                    super.setValue(value);
                    return slot.isAbsent ? null : replace(slot, value);
                }
            };
        }

        @Override
        public void remove() {
            inner.remove();
            if (!last.isAbsent) {
                slots.remove(last.key, last);
                drop(last);
            }
        }
    }
}
