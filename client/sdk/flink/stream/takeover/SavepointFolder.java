package weir.flink.stream;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Base64;
import java.util.Map;
import org.apache.flink.runtime.checkpoint.CheckpointProperties;
import org.apache.flink.runtime.jobgraph.SavepointRestoreSettings;
import org.apache.flink.runtime.state.StreamStateHandle;
import org.apache.flink.streaming.api.graph.StreamGraph;
import weir.flink.Flink;
import weir.flink.Json;
import weir.flink.Refusal;
import weir.flink.Session;
import weir.plan.FlinkSavepoint;
import weir.plan.SavepointFiles;

/**
 * The savepoint of Flink that a job is to start from. The command fetches its files (client/flink/takeover.h).
 *
 * @param onlyReports the command prints what would be lost, so the program need not fail
 */
record SavepointFolder(String path, boolean allowsLoss, boolean onlyReports) implements SavepointFiles {
    /** The versions of the format of _metadata. */
    private static final int FIRST_OF_FLINK_1_11 = 3;
    private static final int FIRST_OF_FLINK_2 = 5;
    private static final int LAST_KNOWN = 6;

    /** Null if the job starts from nothing, or from a savepoint of Weir. */
    static SavepointFolder find(StreamGraph graph) {
        SavepointRestoreSettings configured = graph.getSavepointRestoreSettings();
        String path = configured.restoreSavepoint() ? configured.getRestorePath() : "";
        String absolute = path.isEmpty() || path.contains(":/") ? path : Path.of(path).toAbsolutePath().normalize().toString();
        Json found = Session.get().call("savepoint", Map.of("configured", absolute));
        return found.get("path").isNull() ? null : new SavepointFolder(found.get("path").text(),
                found.get("allowsLoss").isTrue() || configured.allowNonRestoredState(), found.get("onlyReports").isTrue());
    }

    @Override
    public Piece read(String name, long offset, int length) {
        Json piece = Session.get().call("piece", Map.of("path", path, "file", name, "offset", offset, "length", length));
        if (piece.get("size").isNull()) {
            throw damaged("its file " + name + " is missing");
        }
        return new Piece(piece.get("size").number(), Base64.getDecoder().decode(piece.get("data").text()));
    }

    Refusal damaged(String finding) {
        return new Refusal("Flink's savepoint " + path + " is damaged: " + finding + "; copy the whole folder again, or take another savepoint");
    }

    FlinkSavepoint load(ClassLoader loader) {
        checkVersion(FlinkSavepoint.versionOf(this));
        FlinkSavepoint savepoint;
        try {
            savepoint = new FlinkSavepoint(FlinkSavepoint.Contents.read(this, loader), this, loader);
        } catch (Refusal known) {
            throw known;
        } catch (IOException | RuntimeException | OutOfMemoryError fault) {
            throw damaged("its _metadata cannot be read (" + FlinkSavepoint.describe(fault) + ")");
        }
        CheckpointProperties properties = savepoint.contents.metadata().getCheckpointProperties();
        if (properties != null && !properties.isSavepoint()) {
            throw new Refusal(path + " is a checkpoint of Flink, and Weir takes only its savepoints; run `flink stop`");
        }
        if (!savepoint.contents.metadata().getMasterStates().isEmpty()) {
            throw new Refusal("Flink's savepoint " + path + " has the state of checkpoint hooks, which Weir does not support");
        }
        return savepoint;
    }

    /** Flink does not guarantee that version 2 can read the state of version 1. */
    private void checkVersion(int version) {
        if (version < FIRST_OF_FLINK_1_11 || version > LAST_KNOWN) {
            throw new Refusal("Flink's savepoint " + path + " has the unknown format " + version + "; it is damaged, or not from Flink 1.13 to 2.2");
        }
        String runtime = version < FIRST_OF_FLINK_2 ? "1.20" : "2.2";
        if (!runtime.equals(Flink.VERSION)) {
            throw new Refusal("the savepoint " + path + " is from Flink " + runtime.charAt(0) + ", but the program runs on " + Flink.VERSION
                    + ", and state cannot change its major version; run the jar that Flink has run, with --flink " + runtime);
        }
    }

    /** Finds a copy of the folder that was cut off. */
    void checkFile(StreamStateHandle stream) {
        String name = FlinkSavepoint.fileOf(stream);
        long bytes = name == null ? stream.getStateSize() : read(name, 0, 0).fileBytes();
        if (bytes != stream.getStateSize()) {
            throw damaged("its file " + name + " has " + bytes + " bytes instead of " + stream.getStateSize());
        }
    }
}
