package weir.host;

import java.util.function.BiConsumer;

/** Predicts which entries of a state an operator will use next, so that a cache miss can fetch them in the same request. */
interface Lookahead {
    Lookahead NONE = (missedNamespace, count, consumer) -> {};

    /** Passes the key and namespace of at most `count` entries to the consumer, the nearest first. */
    void predict(Object missedNamespace, int count, BiConsumer<Object, Object> consumer);
}
