package weir.host;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import org.apache.flink.core.memory.DataOutputSerializer;
import org.apache.flink.util.function.ThrowingConsumer;

/**
 * The engine's *items* of one key of a state: the entries of a large map, or the pieces of a large list.
 * They are ordered by bytes. docs/internals/hosted-chains.md specifies the requests.
 */
final class Items {
    static final byte[] FIRST = {};
    private static final int READ = 4;
    private static final int ERASE_SOME = 5;

    record Item(byte[] order, byte[] value) {}

    record Page(List<Item> items, boolean hasMore) {}

    private final Engine engine;
    private final Space space;
    private final int keyGroup;
    private final byte[] key;
    /** Null unless the space is pinned. Then it has all items, until they are read. */
    private List<Item> pinned;

    Items(Engine engine, Space space, int keyGroup, byte[] key) {
        this.engine = engine;
        this.space = space;
        this.keyGroup = keyGroup;
        this.key = key;
    }

    /** The least order that is greater than this one. */
    static byte[] after(byte[] order) {
        return Arrays.copyOf(order, order.length + 1);
    }

    void put(byte[] order, DataOutputSerializer value) {
        space.checkSize(order.length + value.length());
        engine.editItem(space.number(), keyGroup, key, order, value.getSharedBuffer(), value.length());
    }

    void erase(byte[] order) {
        engine.editItem(space.number(), keyGroup, key, order, null, 0);
    }

    void clear() {
        boolean hasMore = true;
        while (hasMore) {
            hasMore = ask(ERASE_SOME, out -> {}).u8() != 0;
        }
    }

    /** Null if there is no such item. */
    byte[] get(byte[] order) {
        List<Item> found = read(order, 1, true).items;
        return found.isEmpty() ? null : found.get(0).value;
    }

    /** The first items from this order on. There is at least one, unless none is left. */
    Page page(byte[] from, int countMax) {
        return read(from, countMax, false);
    }

    /** Reads all items now, so that the first call of {@link #forEach} can run on any thread. */
    void pin() {
        List<Item> all = new ArrayList<>();
        forEach(all::add);
        pinned = all;
    }

    void forEach(ThrowingConsumer<Item, IOException> consumer) {
        Page page = pinned != null ? new Page(pinned, false) : page(FIRST, Integer.MAX_VALUE);
        pinned = null;
        try {
            while (true) {
                for (Item item : page.items) {
                    consumer.accept(item);
                }
                if (!page.hasMore) {
                    return;
                }
                page = page(after(page.items.get(page.items.size() - 1).order), Integer.MAX_VALUE);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private Page read(byte[] from, int countMax, boolean isExact) {
        In reply = ask(READ, out -> out.i32(countMax).bytes(from).flag(isExact));
        return new Page(reply.list(in -> new Item(in.bytes(), in.bytes())), reply.u8() != 0);
    }

    private In ask(int kind, Consumer<Out> arguments) {
        engine.sendEdits();
        return engine.read(out -> arguments.accept(out.u8(kind).i64(space.number()).i32(keyGroup).bytes(key)));
    }
}
