package weir.host;

import java.util.LinkedHashSet;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.apache.flink.runtime.state.KeyExtractorFunction;
import org.apache.flink.runtime.state.KeyGroupRange;
import org.apache.flink.runtime.state.Keyed;
import org.apache.flink.runtime.state.PriorityComparable;
import org.apache.flink.runtime.state.PriorityComparator;
import org.apache.flink.runtime.state.heap.HeapPriorityQueueElement;
import org.apache.flink.runtime.state.heap.HeapPriorityQueueSet;

/**
 * The timers that are in the JVM. Flink's heap orders them, so those with equal times fire in Flink's order.
 * A heap shows only its first element, so {@link #next} moves timers into a sorted list in front of it.
 */
final class NearTimers<T extends HeapPriorityQueueElement & PriorityComparable<? super T> & Keyed<?>> {
    private static final int FIRST_CAPACITY = 128;

    private final HeapPriorityQueueSet<T> heap;
    /** None of these is later than a timer of the heap. */
    private final Set<T> front = new LinkedHashSet<>();
    private T lastOfFront;

    NearTimers(KeyGroupRange range, int keyGroups) {
        heap = new HeapPriorityQueueSet<>(PriorityComparator.forPriorityComparableObjects(), KeyExtractorFunction.forKeyedObjects(),
                FIRST_CAPACITY, range, keyGroups);
    }

    int size() {
        return front.size() + heap.size();
    }

    /** Returns false if the timer was there already. */
    boolean add(T timer) {
        if (!front.isEmpty()) {
            if (front.contains(timer)) {
                return false;
            }
            if (timer.comparePriorityTo(lastOfFront) < 0) {
                heap.addAll(front);
                front.clear();
            }
        }
        int before = heap.size();
        heap.add(timer);
        return heap.size() > before;
    }

    /** Returns false if the timer was not there. */
    boolean remove(T timer) {
        int before = heap.size();
        heap.remove(timer);
        return heap.size() < before || !front.isEmpty() && front.remove(timer);
    }

    T peek() {
        return front.isEmpty() ? heap.peek() : front.iterator().next();
    }

    T poll() {
        if (front.isEmpty()) {
            return heap.poll();
        }
        T first = peek();
        front.remove(first);
        return first;
    }

    /** The first timers, in the order in which they will fire. */
    Stream<T> next(int count) {
        while (front.size() < count && !heap.isEmpty()) {
            lastOfFront = heap.poll();
            front.add(lastOfFront);
        }
        return front.stream().limit(count);
    }

    void forEach(Consumer<T> consumer) {
        front.forEach(consumer);
        heap.iterator().forEachRemaining(consumer);
    }
}
