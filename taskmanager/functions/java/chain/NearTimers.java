package weir.host;

import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;
import org.apache.flink.runtime.state.Keyed;
import org.apache.flink.runtime.state.PriorityComparable;
import org.apache.flink.runtime.state.PriorityComparator;
import org.apache.flink.runtime.state.heap.HeapPriorityQueue;
import org.apache.flink.runtime.state.heap.HeapPriorityQueueElement;

/**
 * The timers that are in the JVM. Flink's heap orders them, so those with equal times fire in Flink's order.
 * A heap shows only its first element, so {@link #next} moves timers into a sorted list in front of it.
 */
final class NearTimers<T extends HeapPriorityQueueElement & PriorityComparable<? super T> & Keyed<?>> {
    private static final int FIRST_CAPACITY = 128;

    private final Function<T, Object> identities;
    /** All timers, by their identity. */
    private final Map<Object, T> all = new HashMap<>();
    private final HeapPriorityQueue<T> heap = new HeapPriorityQueue<>(PriorityComparator.forPriorityComparableObjects(), FIRST_CAPACITY);
    /** None of these is later than a timer of the heap. */
    private final Map<Object, T> front = new LinkedHashMap<>();
    private T lastOfFront;

    /** The function is one of {@link KeyIdentity}. */
    NearTimers(Function<T, Object> identities) {
        this.identities = identities;
    }

    int size() {
        return all.size();
    }

    /** Returns false if the timer was there already. */
    boolean add(T timer) {
        if (all.putIfAbsent(identities.apply(timer), timer) != null) {
            return false;
        }
        if (!front.isEmpty() && timer.comparePriorityTo(lastOfFront) < 0) {
            heap.addAll(front.values());
            front.clear();
        }
        heap.add(timer);
        return true;
    }

    /** Returns false if the timer was not there. */
    boolean remove(T timer) {
        Object identity = identities.apply(timer);
        T known = all.remove(identity);
        if (known != null && (front.isEmpty() || front.remove(identity) == null)) {
            heap.remove(known);
        }
        return known != null;
    }

    T peek() {
        return front.isEmpty() ? heap.peek() : front.values().iterator().next();
    }

    T poll() {
        T first = peek();
        remove(first);
        return first;
    }

    /** The first timers, in the order in which they will fire. */
    Stream<T> next(int count) {
        while (front.size() < count && !heap.isEmpty()) {
            lastOfFront = heap.poll();
            front.put(identities.apply(lastOfFront), lastOfFront);
        }
        return front.values().stream().limit(count);
    }

    void forEach(Consumer<T> consumer) {
        front.values().forEach(consumer);
        heap.iterator().forEachRemaining(consumer);
    }
}
