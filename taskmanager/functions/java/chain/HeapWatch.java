package weir.host;

import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryType;

/** Tells when the caches of state must shrink. The sizes of their objects are unknown, so this goes by what survives a full collection. */
final class HeapWatch {
    private static final Runtime RUNTIME = Runtime.getRuntime();
    /** The old generation has two thirds of the heap. */
    private static final long LIMIT_BYTES = RUNTIME.maxMemory() / 2;

    /** The management classes are loaded only when the heap has grown. */
    private static final class OldGeneration {
        static final MemoryPoolMXBean POOL = ManagementFactory.getMemoryPoolMXBeans().stream()
                .filter(pool -> pool.getType() == MemoryType.HEAP && pool.isUsageThresholdSupported())
                .findFirst()
                .orElseThrow();
    }

    /** What had survived when the heap last filled up, which identifies that collection; or -1. */
    private long reportedBytes = -1;

    boolean isFull() {
        return RUNTIME.totalMemory() >= LIMIT_BYTES && survivingBytes() >= LIMIT_BYTES;
    }

    /**
     * True at most once for each full collection, since evicted objects stay until the next. Once the state has proved
     * too large, this no longer waits for that collection, which is several times cheaper after an eviction.
     */
    boolean hasFilledUp() {
        boolean isFull = reportedBytes < 0 ? isFull() : OldGeneration.POOL.getUsage().getUsed() >= LIMIT_BYTES;
        if (!isFull || survivingBytes() == reportedBytes) {
            return false;
        }
        reportedBytes = survivingBytes();
        return true;
    }

    private static long survivingBytes() {
        return OldGeneration.POOL.getCollectionUsage().getUsed();
    }
}
