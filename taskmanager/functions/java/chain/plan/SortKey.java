package weir.plan;

import org.apache.flink.api.java.functions.KeySelector;

/** Marks the key of an input that must be sorted. A host that cannot sort lacks this class, and so fails. */
public record SortKey<T, K>(KeySelector<T, K> selector) implements KeySelector<T, K> {
    /** Null for the selector of a broadcast input, which has none. */
    public static <T, K> KeySelector<T, K> of(KeySelector<T, K> selector) {
        return selector == null ? null : new SortKey<>(selector);
    }

    @Override
    public K getKey(T value) throws Exception {
        return selector.getKey(value);
    }
}
