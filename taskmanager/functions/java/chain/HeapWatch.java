package weir.host;

import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryType;

/** Tells when the caches of state must shrink. The sizes of their objects are unknown, so this goes by what survives a full collection. */
final class HeapWatch {
    private static final Runtime RUNTIME = Runtime.getRuntime();
    /** Of the heap. The old generation has two thirds of it. */
    private static final double FULL_SHARE = 0.5;

    /** The management classes are loaded only when the heap has grown. */
    private static final class OldGeneration {
        static final MemoryPoolMXBean POOL = ManagementFactory.getMemoryPoolMXBeans().stream()
                .filter(pool -> pool.getType() == MemoryType.HEAP && pool.isUsageThresholdSupported())
                .findFirst()
                .orElseThrow();
    }

    private long reportedBytes;

    boolean isFull() {
        return survivingBytes() > 0;
    }

    /** As {@link #isFull}, but true only once for each collection, since evicted objects stay until the next. */
    boolean hasFilledUp() {
        long bytes = survivingBytes();
        boolean isNew = bytes > 0 && bytes != reportedBytes;
        reportedBytes = bytes > 0 ? bytes : reportedBytes;
        return isNew;
    }

    /** What the last full collection has left, or 0 if that is not too much. */
    private static long survivingBytes() {
        long limit = (long) (RUNTIME.maxMemory() * FULL_SHARE);
        long bytes = RUNTIME.totalMemory() < limit ? 0 : OldGeneration.POOL.getCollectionUsage().getUsed();
        return bytes < limit ? 0 : bytes;
    }
}
