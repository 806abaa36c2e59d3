package weir.host;

import java.util.HashMap;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;

/**
 * Carries {@link Letter}s between the subtasks of a chain and its coordinators, which run in subtask 0. The
 * letters of one sender arrive once and in order. The engine carries those between different subtasks as
 * streams of bytes (taskmanager/io/subtask_post.h).
 *
 * <p>Any thread may send, but only the chain's thread can exchange bytes with the engine.
 */
final class Post {
    private static final int READ_POST = 6;
    private static final int HEAD_BYTES = 1 + Integer.BYTES + Long.BYTES + Integer.BYTES;
    private static final int REQUEST_BYTES = 1 << 20;

    record Received(int sender, Letter letter) {}

    private record Outgoing(int receiver, Letter letter) {}

    final Queue<Received> forCoordinators = new ConcurrentLinkedQueue<>();
    final Queue<Letter> forOperators = new ConcurrentLinkedQueue<>();

    private final Engine engine;
    private final int own;
    private final Queue<Outgoing> outgoing = new ConcurrentLinkedQueue<>();
    /** By sender: the beginning of a letter whose end has not arrived. */
    private final Map<Integer, Out> partial = new HashMap<>();
    private boolean hasUnsent;
    private long aborted;

    Post(Engine engine, int own) {
        this.engine = engine;
        this.own = own;
    }

    void toCoordinators(Letter letter) {
        if (own == 0) {
            forCoordinators.add(new Received(0, letter));
        } else {
            outgoing.add(new Outgoing(0, letter));
        }
        engine.wake();
    }

    void toSubtask(int subtask, Letter letter) {
        if (subtask == 0) {
            forOperators.add(letter);
        } else {
            outgoing.add(new Outgoing(subtask, letter));
        }
        engine.wake();
    }

    boolean hasOutgoing() {
        return !outgoing.isEmpty();
    }

    /** True until the receivers' TaskManagers have all that was sent. */
    boolean hasUnsent() {
        return hasUnsent || hasOutgoing();
    }

    /** The engine's newest aborted checkpoint, as of the last exchange. */
    long aborted() {
        return aborted;
    }

    /** Hands the outgoing letters to the engine, and takes those that have arrived. */
    void exchange() {
        do {
            In reply = engine.read(this::writeRequest);
            for (int left = reply.i32(); left > 0; left--) {
                receive(reply.i32(), reply.bytes());
            }
            hasUnsent = reply.u8() != 0;
            aborted = reply.i64();
        } while (hasOutgoing());
    }

    private void writeRequest(Out out) {
        int countAt = out.u8(READ_POST).extend(Integer.BYTES);
        int count = 0;
        for (; hasOutgoing() && out.size < REQUEST_BYTES; count++) {
            Outgoing next = outgoing.remove();
            Letter letter = next.letter;
            out.i32(next.receiver).i32(HEAD_BYTES + letter.body().length);
            out.u8(letter.kind().ordinal()).i32(letter.operator()).i64(letter.number()).bytes(letter.body());
        }
        out.set(countAt, count);
    }

    private void receive(int sender, byte[] bytes) {
        Out buffer = partial.computeIfAbsent(sender, key -> new Out()).raw(bytes);
        In in = new In(0, buffer.data);
        while (buffer.size - in.at >= HEAD_BYTES && buffer.size - in.at - HEAD_BYTES >= In.i32(in.data, in.at + HEAD_BYTES - Integer.BYTES)) {
            Letter letter = new Letter(Letter.Kind.values()[in.u8()], in.i32(), in.i64(), in.bytes());
            if (own == 0) {
                forCoordinators.add(new Received(sender, letter));
            } else {
                forOperators.add(letter);
            }
        }
        if (in.at > 0) {
            partial.put(sender, new Out().raw(buffer.data, in.at, buffer.size - in.at));
        }
    }
}
