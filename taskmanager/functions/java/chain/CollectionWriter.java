package weir.host;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.apache.flink.core.memory.DataOutputSerializer;

/**
 * Stores a map or list that a key does not have yet, from the bytes of its entries or elements. It needs
 * little memory, whatever their number. Add them all, call {@link #finish}, and reuse it for the next key.
 */
final class CollectionWriter {
    private final Space space;
    private final int serializerId;
    private final DataOutputSerializer key = new DataOutputSerializer(64);
    /** The whole value so far, or the next piece of a large list. */
    private final DataOutputSerializer value = new DataOutputSerializer(256);
    /** The entries of a map that is not large yet. */
    private final List<Items.Item> entries = new ArrayList<>();
    private int keyGroup;
    private int count;
    private long pieces;
    /** Null while the collection is small. */
    private Items items;

    /** The id is that of the MapSerializer or ListSerializer that has written the bytes. */
    CollectionWriter(Space space, int serializerId) {
        this.space = space;
        this.serializerId = serializerId;
    }

    /** The bytes are those of the key and the namespace. */
    void begin(int group, byte[] bytes, int start, int length) throws IOException {
        keyGroup = group;
        key.clear();
        key.write(bytes, start, length);
        items = null;
        pieces = 0;
        entries.clear();
        beginValue(0);
    }

    private void beginValue(int size) throws IOException {
        value.clear();
        value.writeInt(serializerId);
        value.writeInt(size);
        count = 0;
    }

    private DataOutputSerializer counted() {
        ByteBuffer.wrap(value.getSharedBuffer()).putInt(Integer.BYTES, count);
        return value;
    }

    /** The value is as MapSerializer and RocksDB have it: a byte that is 1 for null, and then the object. */
    void addEntry(byte[] mapKey, byte[] nullableValue) throws IOException {
        entries.add(new Items.Item(mapKey, nullableValue));
        if (items == null) {
            value.write(mapKey);
            value.write(nullableValue);
            count++;
            items = value.length() > ValueCodec.WHOLE_BYTES_MAX ? space.itemsOf(keyGroup, key) : null;
        }
        if (items != null) {
            for (Items.Item entry : entries) {
                value.clear();
                value.writeInt(serializerId);
                value.write(entry.value());
                items.put(entry.order(), value);
            }
            entries.clear();
        }
    }

    void addElement(byte[] bytes, int start, int length) throws IOException {
        value.write(bytes, start, length);
        count++;
        if (value.length() > ValueCodec.WHOLE_BYTES_MAX) {
            writePiece();
        }
    }

    private void writePiece() throws IOException {
        items = items == null ? space.itemsOf(keyGroup, key) : items;
        items.put(LargeList.orderOf(pieces++), counted());
        beginValue(0);
    }

    void finish() throws IOException {
        if (items == null) {
            space.write(keyGroup, key, counted());
            return;
        }
        if (pieces > 0 && count > 0) {
            writePiece();
        }
        beginValue(ValueCodec.LARGE);
        if (pieces > 0) {
            value.writeLong(pieces);
        }
        space.write(keyGroup, key, value);
    }
}
