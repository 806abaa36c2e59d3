package weir.host;

/**
 * Limits how many entries a cache miss prefetches. Predictions fail for a state that few records use, or whose
 * namespaces differ from key to key. So each prefetched entry costs one credit, and each that is used earns several.
 */
final class PrefetchBudget {
    private static final int ENTRIES_MAX = 2048;
    private static final int CREDITS_PER_MISS = 2;
    private static final int CREDITS_PER_USE = 8;
    private static final int CREDITS_MAX = 32 * ENTRIES_MAX;

    private int credits;
    /** Follows the size of the values, so that the engine does not load many more than fit in its reply. */
    private int limit = CREDITS_PER_MISS;

    /** Returns how many entries this miss may prefetch. */
    int noteMiss() {
        credits = Math.min(credits + CREDITS_PER_MISS, CREDITS_MAX);
        return Math.min(credits, limit);
    }

    void noteUse() {
        credits = Math.min(credits + CREDITS_PER_USE, CREDITS_MAX);
    }

    /** Both numbers include the entry that was missed. */
    void noteReply(int requested, int answered) {
        credits -= requested - 1;
        limit = answered < requested ? answered : Math.min(limit + answered, ENTRIES_MAX);
    }
}
