package weir.host;

import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.function.Consumer;
import org.apache.flink.runtime.metrics.TimerGauge;

/**
 * The engine, as a chain sees it. It buffers the chain's rows, printed lines and edits of state, and
 * sends them with MORE or DONE. The chain's thread calls it, except where a method says otherwise.
 */
final class Engine {
    /** The target of a row for all consumers. */
    static final int ALL = -1;

    private static final int EDIT_STORES = 1;
    private static final int EDIT_OF_ITEM = 2;
    private static final int ROWS_MAX = 4096;
    private static final int BYTES_MAX = 1 << 20;
    /** When the heap is nearly full, all subtasks write their caches at once. Each then needs four times this much. */
    private static final int EDIT_BYTES_MAX = 192 << 10;
    /** A user's thread may be interrupted, which would close the socket, so it never writes there itself. */
    private static final Executor WAKER = Executors.newSingleThreadExecutor(work -> {
        Thread thread = new Thread(work, "weir-wake");
        thread.setDaemon(true);
        return thread;
    });

    /** What DONE says about the chain. */
    record Status(long watermark, boolean hasWork, boolean sourceRuns, boolean isSpare, int lateRows, Out progress, List<Warning> warnings) {}

    record Warning(Kind kind, String text) {
        /** The ordinals are on the wire. IDLE_READER_OF_QUERY counts only if a query has event time. */
        enum Kind { STATE_RENAMED, IDLE_READER_ASSIGNED, IDLE_READER_OF_QUERY, CLASS_UNRECORDED, SERVER_SETTING, WRITE_IN_DOUBT }
    }

    /** The format level at which the task writes (common/base/level.h). */
    final int level;

    private final Frames frames;
    private final Printed printed;
    private final Out frame = new Out();
    private final Out ports = new Out();
    private final Out targets = new Out();
    private final Out edits = new Out();
    /** The column `data`, and then one ROW for each native sink. */
    private final Out[] lengths;
    private final Out[] values;
    private int rows;
    private int bytes;
    private int editCount;
    private boolean dropsNativeRows;
    private long bytesRead;
    /** When the engine's time limit last began. */
    private long heardNs;
    private TimerGauge backPressure = new TimerGauge();

    // These are guarded by this object.
    private boolean isInCommand;
    private boolean isWoken;
    private boolean isConnected = true;

    Engine(Frames frames, int nativeSinks, int level, boolean isOfTable) {
        this.level = level;
        printed = new Printed(this::wake, isOfTable);
        this.frames = frames;
        lengths = new Out[1 + nativeSinks];
        values = new Out[1 + nativeSinks];
        for (int i = 0; i < values.length; i++) {
            lengths[i] = new Out();
            values[i] = new Out();
        }
        printed.captureThisThread();
    }

    /** The gauge runs while the chain waits for the engine, so that Flink takes no split for idle because of back pressure. */
    void reportBackPressureTo(TimerGauge gauge) {
        backPressure = gauge;
    }

    /** Asks for a POLL. Any thread. */
    synchronized void wake() {
        if (!isWoken && !isInCommand && isConnected) {
            backPressure.markStart();
            WAKER.execute(() -> {
                try {
                    frames.send(Frames.COMPLETED, Frames.begin(new Out()));
                } catch (Frames.Ended e) {
                    // The chain's thread notices that too.
                }
            });
        }
        isWoken = true;
    }

    synchronized void beginCommand() {
        heardNs = Clock.start();
        isInCommand = true;
        isWoken = false;
        backPressure.markEnd();
    }

    /** The result ends the frame after START, SNAPSHOT and FINISH. Otherwise it is null. */
    void endCommand(int rowsDone, long tookNs, Status status, Out result) {
        takeBuffers(Frames.begin(frame).i32(rowsDone).i64(tookNs));
        synchronized (this) {
            isInCommand = false;
            isWoken |= status.hasWork();
            if (isWoken) {
                backPressure.markStart();
            }
            frame.i64(status.watermark()).flag(isWoken).flag(status.sourceRuns()).flag(status.isSpare());
            frame.i32(status.lateRows()).raw(status.progress()).i32(status.warnings().size());
            status.warnings().forEach(warning -> frame.u8(warning.kind().ordinal()).text(warning.text()));
            // The engine ignores a wake-up that arrives before DONE, so none may overtake it.
            frames.send(Frames.DONE, result == null ? frame : frame.raw(result));
        }
    }

    /** From now on output is dropped, since the task has failed or was cancelled. */
    synchronized void disconnect() {
        isConnected = false;
        printed.release();
    }

    /** Ends the last line that was printed, so that it is sent too. */
    void finishPrinting() {
        printed.endLine();
    }

    /** Adds a row for other chains. */
    void emit(int port, int target, byte[] data, int length) {
        addRow(port, target, 0, data, length);
    }

    /** Adds a row for a native sink. */
    void emitNative(int port, int output, Out row) {
        if (!dropsNativeRows) {
            addRow(port, ALL, 1 + output, row.data, row.size);
        }
    }

    void dropNativeRows() {
        dropsNativeRows = true;
    }

    private void addRow(int port, int target, int column, byte[] data, int length) {
        if (rows == ROWS_MAX || bytes >= BYTES_MAX) {
            sendMore();
        }
        ports.i32(port);
        targets.i32(target);
        for (int i = 0; i < lengths.length; i++) {
            lengths[i].i32(i == column ? length : 0);
        }
        values[column].raw(data, 0, length);
        bytes += length;
        rows++;
    }

    /** Stores an entry, or erases it if the value is null. No list of edits may have a key twice. */
    void edit(long space, int keyGroup, byte[] key, int keyLength, byte[] value, int valueLength) {
        addEdit(space, keyGroup, key, keyLength, 0, value, valueLength);
    }

    /** Stores or erases one of a key's items. These edits are applied in order, so they may repeat an item. */
    void editItem(long space, int keyGroup, byte[] key, byte[] order, byte[] value, int valueLength) {
        addEdit(space, keyGroup, key, key.length, EDIT_OF_ITEM, value, valueLength);
        edits.bytes(order);
    }

    private void addEdit(long space, int keyGroup, byte[] key, int keyLength, int flags, byte[] value, int valueLength) {
        if (edits.size >= EDIT_BYTES_MAX) {
            sendMore();
        }
        edits.i64(space).i32(keyGroup).i32(keyLength).raw(key, 0, keyLength).u8(value == null ? flags : flags | EDIT_STORES);
        if (value != null) {
            edits.i32(valueLength).raw(value, 0, valueLength);
        }
        editCount++;
    }

    /** Sends the buffered edits, so that later ones may have the same keys and reads see these. */
    void sendEdits() {
        if (editCount > 0) {
            sendMore();
        }
    }

    /** Called between records and timers. One command may have any number of them, so this keeps it from timing out. */
    void noteProgress() {
        if (printed.isLarge() || Clock.isOverdue(heardNs)) {
            sendMore();
        }
    }

    In read(Consumer<Out> request) {
        request.accept(Frames.begin(frame));
        In reply = frames.ask(Frames.READ, frame);
        bytesRead += reply.data.length;
        return reply;
    }

    long bytesRead() {
        return bytesRead;
    }

    private void sendMore() {
        takeBuffers(Frames.begin(frame));
        if (isConnected) {
            backPressure.markStart();
            frames.ask(Frames.MORE, frame);
            backPressure.markEnd();
        }
        heardNs = Clock.start();
    }

    private void takeBuffers(Out out) {
        int length = out.i32(rows).extend(4);
        out.i32(rows).i32(2 + values.length);
        out.u8(SqlType.INT).u8(0).raw(ports).u8(SqlType.INT).u8(0).raw(targets);
        for (int i = 0; i < values.length; i++) {
            if (i == 0) {
                out.u8(SqlType.VARBINARY).u8(0);
            } else {
                putValidity(out.u8(SqlType.ROW).u8(1), lengths[i]);
            }
            out.i32(values[i].size).raw(lengths[i]).raw(values[i]);
            lengths[i].clear();
            values[i].clear();
        }
        out.set(length, out.size - length - 4);
        printed.takeLines(out);
        out.i32(editCount).raw(edits);
        ports.clear();
        targets.clear();
        edits.clear();
        rows = bytes = editCount = 0;
    }

    /** A ROW always has bytes, so one without any is NULL. */
    private void putValidity(Out out, Out rowLengths) {
        int bitmap = out.size;
        out.zeros((rows + 7) / 8);
        for (int row = 0; row < rows; row++) {
            if (In.i32(rowLengths.data, 4 * row) > 0) {
                out.data[bitmap + (row >> 3)] |= (byte) (1 << (row & 7));
            }
        }
    }
}
