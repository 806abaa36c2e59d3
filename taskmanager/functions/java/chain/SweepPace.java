package weir.host;

/**
 * Paces the sweep that looks for expired entries outside the cache. It reads three entries for each new one, so it
 * keeps up with a growing state. Accesses drive it too, more slowly, so it also cleans a state that has stopped growing.
 */
final class SweepPace {
    /** The unit of all costs and credits is one access. */
    private static final int COST_PER_ENTRY = 16;
    private static final int COST_PER_PASS = 1024;
    private static final int CREDITS_PER_NEW_ENTRY = 3 * COST_PER_ENTRY;

    private long credits;

    void noteNewEntry() {
        credits += CREDITS_PER_NEW_ENTRY;
    }

    /** Returns true if the next page is due. */
    boolean noteAccess() {
        return ++credits > 0;
    }

    /** Unused credits lapse at the end of a pass, since another pass would find nothing new. */
    void notePage(int entries, boolean isLast) {
        credits = (isLast ? -COST_PER_PASS : credits) - (long) entries * COST_PER_ENTRY;
    }
}
