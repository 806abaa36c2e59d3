package weir.host;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.apache.flink.runtime.state.IncrementalKeyedStateHandle.HandleAndLocalPath;
import org.apache.flink.runtime.state.IncrementalRemoteKeyedStateHandle;
import org.apache.flink.runtime.state.KeyGroupRange;
import org.apache.flink.util.FileUtils;
import org.rocksdb.BlockBasedTableConfig;
import org.rocksdb.ColumnFamilyDescriptor;
import org.rocksdb.ColumnFamilyHandle;
import org.rocksdb.ColumnFamilyOptions;
import org.rocksdb.DBOptions;
import org.rocksdb.ReadOptions;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.RocksIterator;
import weir.plan.FlinkSavepoint;
import weir.plan.SavedState;

/** Reads the RocksDB files of one subtask of Flink. RocksDB opens only local files, so they are copied into the host's folder. */
final class RocksFiles {
    /** Each open file keeps its index in memory, outside the heap. */
    private static final int OPEN_FILES_MAX = 32;
    /** Flink stores the elements of a list as merge operands. */
    private static final String MERGE_OPERATOR = "stringappendtest";

    private RocksFiles() {}

    /** After a rescaling, the files may still have stale entries outside the handle's range. So `range` lies within it. */
    static void read(FlinkSavepoint savepoint, IncrementalRemoteKeyedStateHandle handle, List<SavedState> states, KeyGroupRange range,
            EntryImport entries, ImportProgress progress) throws IOException, RocksDBException {
        loadLibrary();
        Path folder = Files.createTempDirectory("flink-savepoint");
        try {
            long copiedBytes = 0;
            for (List<HandleAndLocalPath> files : List.of(handle.getSharedState(), handle.getPrivateState())) {
                for (HandleAndLocalPath file : files) {
                    copy(savepoint, file, folder);
                    copiedBytes += file.getStateSize();
                    progress.noteCopied(copiedBytes, handle.getStateSize());
                }
            }
            scan(folder, states, range, entries);
        } finally {
            FileUtils.deleteDirectory(folder.toFile());
        }
    }

    /** Only one thread may unpack the library. */
    private static synchronized void loadLibrary() {
        try {
            RocksDB.loadLibrary();
        } catch (RuntimeException fault) {
            throw new LinkageError(fault.getMessage(), fault);
        }
    }

    private static void copy(FlinkSavepoint savepoint, HandleAndLocalPath file, Path folder) {
        try (OutputStream out = Files.newOutputStream(folder.resolve(Path.of(file.getLocalPath()).getFileName()))) {
            savepoint.open(file.getHandle()).transferTo(out);
        } catch (IOException fault) {
            throw new Refusal("the RocksDB files of Flink's savepoint cannot be copied into %s: %s; make room there, or take a canonical "
                    + "savepoint", folder.toAbsolutePath(), fault.getMessage());
        }
    }

    private static void scan(Path folder, List<SavedState> states, KeyGroupRange range, EntryImport entries) throws IOException, RocksDBException {
        List<ColumnFamilyHandle> opened = new ArrayList<>();
        try (DBOptions options = new DBOptions().setMaxOpenFiles(OPEN_FILES_MAX).setTableCacheNumshardbits(0);
                ColumnFamilyOptions familyOptions = new ColumnFamilyOptions().setMergeOperatorName(MERGE_OPERATOR)
                        .setTableFormatConfig(new BlockBasedTableConfig().setNoBlockCache(true));
                ReadOptions reading = new ReadOptions().setFillCache(false)) {
            List<ColumnFamilyDescriptor> families = new ArrayList<>();
            states.forEach(state -> families.add(new ColumnFamilyDescriptor(state.name().getBytes(UTF_8), familyOptions)));
            families.add(new ColumnFamilyDescriptor(RocksDB.DEFAULT_COLUMN_FAMILY, familyOptions));
            try (RocksDB database = RocksDB.openReadOnly(options, folder.toAbsolutePath().toString(), families, opened)) {
                try {
                    for (int state = 0; state < states.size(); state++) {
                        try (RocksIterator iterator = database.newIterator(opened.get(state), reading)) {
                            scanState(iterator, state, range, entries);
                        }
                    }
                } finally {
                    opened.forEach(ColumnFamilyHandle::close);
                }
            }
        }
    }

    private static void scanState(RocksIterator iterator, int state, KeyGroupRange range, EntryImport entries) throws IOException, RocksDBException {
        for (iterator.seek(entries.prefixOf(range.getStartKeyGroup())); iterator.isValid(); iterator.next()) {
            byte[] key = iterator.key();
            if (!range.contains(entries.savedGroupOf(key))) {
                break;
            }
            entries.add(state, key, iterator.value());
        }
        iterator.status();
    }
}
