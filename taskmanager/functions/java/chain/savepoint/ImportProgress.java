package weir.host;

import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Logs how far the import of one operator's keyed state has come, and keeps the command from timing out. */
final class ImportProgress {
    private static final Logger LOG = LoggerFactory.getLogger("weir.import");
    private static final long FIRST_LOG_NS = TimeUnit.SECONDS.toNanos(3);
    private static final long LOG_NS = TimeUnit.SECONDS.toNanos(10);
    private static final int ENTRIES_PER_LOOK = 256;

    private final Engine engine;
    private final String who;
    private final long shareBytes;
    private long loggedNs = System.nanoTime();
    private boolean hasLogged;
    private long seen;
    private long entries;
    private long bytes;

    /** `savedBytes` is the size of the operator's files, for all subtasks. */
    ImportProgress(Engine engine, String step, Subtask subtask, long savedBytes) {
        this.engine = engine;
        who = "step \"" + step + "\" (" + (subtask.index() + 1) + "/" + subtask.parallelism() + ")";
        shareBytes = savedBytes / subtask.parallelism();
    }

    void noteImported(int entryBytes) {
        entries++;
        bytes += entryBytes;
    }

    /** Called for each entry, also for those of other subtasks. */
    void noteSeen() {
        if (++seen % ENTRIES_PER_LOOK != 0) {
            return;
        }
        engine.noteProgress();
        if (isLogDue()) {
            LOG.info("{} has imported {} MiB so far; its share of Flink's files is about {} MiB", who, bytes >> 20, shareBytes >> 20);
        }
    }

    void noteCopied(long copiedBytes, long totalBytes) {
        if (isLogDue()) {
            LOG.info("{} has copied {} of the {} MiB of one RocksDB database", who, copiedBytes >> 20, totalBytes >> 20);
        }
    }

    private boolean isLogDue() {
        if (System.nanoTime() - loggedNs < (hasLogged ? LOG_NS : FIRST_LOG_NS)) {
            return false;
        }
        loggedNs = System.nanoTime();
        hasLogged = true;
        return true;
    }

    void finish() {
        if (hasLogged) {
            LOG.info("{} has imported all its {} entries, {} MiB", who, entries, bytes >> 20);
        }
    }
}
