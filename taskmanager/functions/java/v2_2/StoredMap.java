package weir.host;

import java.nio.ByteBuffer;
import java.util.AbstractList;
import java.util.AbstractMap;
import java.util.AbstractSet;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * The entries of one key's MapView or ListView in a process function, for the time of one request.
 * The engine has the entries. This object reads them as they are needed, and collects the edits.
 */
final class StoredMap {
    private static final int THIS_KEY = 0;
    private static final int BEHIND_KEY = 1;
    private static final int FIRST_KEYS = 2;
    private static final int PUT = 0;
    private static final int REMOVE = 1;
    private static final int CLEAR = 2;
    /** Stands for a value that is NULL, since null stands for no entry. It is compared by identity. */
    private static final byte[] NULL = {};

    private final Runner runner;
    private final Frames frames;
    private final int state;
    private final int number;
    private final TreeMap<byte[], byte[]> known = new TreeMap<>(Arrays::compareUnsigned);
    private final TreeMap<byte[], byte[]> edits = new TreeMap<>(Arrays::compareUnsigned);
    private final Out scratch = new Out();
    /** True if the engine has no entry that {@link #known} lacks. */
    private boolean isComplete;
    private boolean wasCleared;
    /** The number of entries of a list. For a map it is only 0 or 1, and 0 says that the map is empty. */
    private long size;

    StoredMap(Runner runner, Frames frames, int state, int number, long size) {
        this.runner = runner;
        this.frames = frames;
        this.state = state;
        this.number = number;
        this.size = size;
        isComplete = size == 0;
    }

    void clear() {
        known.clear();
        edits.clear();
        isComplete = true;
        wasCleared = true;
        size = 0;
    }

    /** The size to store. Asks the engine only if the request may have removed a map's last entry. */
    long finish(boolean isList) {
        if (!isList && edits.containsValue(null) && isEmpty()) {
            size = 0;
        }
        return size;
    }

    /** Appends the edits, and returns their number. */
    int writeEdits(Out out) {
        if (wasCleared) {
            out.i32(state).i32(number).u8(CLEAR).bytes(NULL).flag(true).bytes(NULL);
        }
        edits.forEach((key, value) -> out.i32(state).i32(number).u8(value == null ? REMOVE : PUT).bytes(key)
                .flag(value == null || value == NULL).bytes(value == null ? NULL : value));
        return edits.size() + (wasCleared ? 1 : 0);
    }

    private byte[] find(byte[] key) {
        if (!isComplete && !known.containsKey(key)) {
            known.put(key, null);
            List<Map.Entry<byte[], byte[]>> entries = readEntries(ask(THIS_KEY, key));
            entries.forEach(entry -> known.put(entry.getKey(), entry.getValue()));
        }
        return known.get(key);
    }

    private void store(byte[] key, byte[] value) {
        known.put(key, value);
        edits.put(key, value);
    }

    private boolean isEmpty() {
        return !hasKnownEntry() && !readPages(true);
    }

    private boolean hasKnownEntry() {
        return known.values().stream().anyMatch(value -> value != null);
    }

    /** Reads all entries, or only as many as it takes to find one. Returns true if it has found one. */
    private boolean readPages(boolean oneIsEnough) {
        for (byte[] last = null; !isComplete; ) {
            In page = ask(last == null ? FIRST_KEYS : BEHIND_KEY, last == null ? NULL : last);
            for (Map.Entry<byte[], byte[]> entry : readEntries(page)) {
                last = entry.getKey();
                if (!edits.containsKey(last)) {
                    known.put(last, entry.getValue());
                }
            }
            isComplete = page.u8() == 0;
            if (oneIsEnough && hasKnownEntry()) {
                return true;
            }
        }
        return false;
    }

    private In ask(int range, byte[] key) {
        return runner.ask(frames, Frames.READ, Frames.begin(scratch).i32(state).i32(number).u8(range).bytes(key));
    }

    private static List<Map.Entry<byte[], byte[]>> readEntries(In page) {
        return page.list(in -> {
            byte[] key = in.bytes();
            byte[] value = in.item();
            return Map.entry(key, value == null ? NULL : value);
        });
    }

    private byte[] encode(Codec codec, Object value) {
        return codec.write(value, scratch.clear()) ? scratch.copy() : NULL;
    }

    private static Object decode(Codec codec, byte[] bytes) {
        return bytes == null || bytes == NULL ? null : codec.read(bytes);
    }

    /** The content of a MapView. As with Flink's RocksDB backend, a changed value must be put again. */
    Map<Object, Object> asMap(Codec keys, Codec values) {
        return new AbstractMap<>() {
            private byte[] encodeKey(Object key) {
                byte[] bytes = encode(keys, key);
                if (bytes == NULL) {
                    throw new Refusal("the key of a MapView must not be null");
                }
                return bytes;
            }

            @Override
            public Object get(Object key) {
                return decode(values, find(encodeKey(key)));
            }

            @Override
            public boolean containsKey(Object key) {
                return find(encodeKey(key)) != null;
            }

            @Override
            public Object put(Object key, Object value) {
                store(encodeKey(key), encode(values, value));
                size = 1;
                return null;
            }

            @Override
            public Object remove(Object key) {
                store(encodeKey(key), null);
                return null;
            }

            @Override
            public boolean isEmpty() {
                return StoredMap.this.isEmpty();
            }

            @Override
            public void clear() {
                StoredMap.this.clear();
            }

            @Override
            public Set<Entry<Object, Object>> entrySet() {
                return new Entries(keys, values);
            }
        };
    }

    /** The entries that a map has when this set is made. */
    private final class Entries extends AbstractSet<Map.Entry<Object, Object>> {
        private final Codec keys;
        private final Codec values;
        private final List<byte[]> present;

        Entries(Codec keys, Codec values) {
            this.keys = keys;
            this.values = values;
            readPages(false);
            present = known.entrySet().stream().filter(entry -> entry.getValue() != null).map(Map.Entry::getKey).toList();
        }

        @Override
        public int size() {
            return present.size();
        }

        @Override
        public Iterator<Map.Entry<Object, Object>> iterator() {
            Iterator<byte[]> rest = present.iterator();
            return new Iterator<>() {
                private byte[] last;

                @Override
                public boolean hasNext() {
                    return rest.hasNext();
                }

                @Override
                @SuppressWarnings("serial")
                public Map.Entry<Object, Object> next() {
                    byte[] key = rest.next();
                    last = key;
                    return new AbstractMap.SimpleEntry<>(keys.read(key), decode(values, known.get(key))) {
                        @Override
                        public Object setValue(Object value) {
                            store(key, encode(values, value));
                            return super.setValue(value);
                        }
                    };
                }

                @Override
                public void remove() {
                    store(last, null);
                }
            };
        }
    }

    /** The content of a ListView. Adding to its end reads nothing. */
    List<Object> asList(Codec values) {
        return new AbstractList<>() {
            private byte[] key(long index) {
                return ByteBuffer.allocate(Long.BYTES).putLong(index).array();
            }

            @Override
            public int size() {
                return (int) size;
            }

            @Override
            public Object get(int index) {
                readPages(false);
                return decode(values, known.get(key(index)));
            }

            @Override
            public boolean add(Object value) {
                store(key(size), encode(values, value));
                size++;
                return true;
            }

            @Override
            public Object remove(int index) {
                Object removed = get(index);
                for (long i = index; i < size; i++) {
                    store(key(i), i + 1 < size ? known.get(key(i + 1)) : null);
                }
                size--;
                return removed;
            }

            @Override
            public void clear() {
                StoredMap.this.clear();
            }
        };
    }
}
