package weir.host;

import java.io.IOException;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import org.apache.flink.api.common.typeutils.TypeSerializer;
import org.apache.flink.api.common.typeutils.TypeSerializerSchemaCompatibility;
import org.apache.flink.api.common.typeutils.TypeSerializerSnapshot;
import org.apache.flink.core.memory.DataInputDeserializer;
import org.apache.flink.core.memory.DataOutputSerializer;

/**
 * The snapshots of the serializers that have written a chain's keyed state. Flink's code judges by
 * them whether a new version of the program can read the stored entries.
 *
 * <p>Each stored value begins with the id of its serializer, so a changed type needs no pass over
 * the state. Keys are compared as bytes, so their serializer can never change.
 */
final class Serializers {
    /** For each role, such as the values of one state, the snapshots by their ids. */
    private final Map<String, Map<Integer, byte[]>> roles = new ConcurrentSkipListMap<>();

    /** The serializer for new values with its id, and those for all stored values. */
    record Versions<T>(int id, TypeSerializer<T> writer, Map<Integer, TypeSerializer<T>> readers) {}

    /** Adds what a restored part has. */
    void read(In in) {
        for (int left = in.i32(); left > 0; left--) {
            Map<Integer, byte[]> snapshots = roles.computeIfAbsent(in.text(), role -> new ConcurrentSkipListMap<>());
            for (int count = in.i32(); count > 0; count--) {
                snapshots.put(in.i32(), in.bytes());
            }
        }
    }

    /** Adds a snapshot from a savepoint of Flink, and returns its id. */
    int adopt(String role, byte[] snapshot) {
        int id = Arrays.hashCode(snapshot);
        roles.computeIfAbsent(role, key -> new ConcurrentSkipListMap<>()).put(id, snapshot);
        return id;
    }

    void write(Out out) {
        out.i32(roles.size());
        roles.forEach((role, snapshots) -> {
            out.text(role).i32(snapshots.size());
            snapshots.forEach((id, snapshot) -> out.i32(id).bytes(snapshot));
        });
    }

    Map<String, List<byte[]>> snapshots() {
        Map<String, List<byte[]>> all = new TreeMap<>();
        roles.forEach((role, snapshots) -> all.put(role, List.copyOf(snapshots.values())));
        return all;
    }

    boolean has(String role) {
        return roles.containsKey(role);
    }

    /** The middle parts of the roles that have this beginning and end. */
    List<String> namesBetween(String prefix, String suffix) {
        return roles.keySet().stream().filter(role -> role.startsWith(prefix) && role.endsWith(suffix))
                .map(role -> role.substring(prefix.length(), role.length() - suffix.length())).toList();
    }

    /** The serializer that gives the same bytes as the stored ones. `what` names the role in a message. */
    <T> TypeSerializer<T> forKeys(String role, TypeSerializer<T> given, String what, ClassLoader loader) throws IOException {
        return resolve(role, given, false, what, loader).writer;
    }

    <T> Versions<T> forValues(String role, TypeSerializer<T> given, String what, ClassLoader loader) throws IOException {
        return resolve(role, given, true, what, loader);
    }

    /** A snapshot names classes, which the new program may lack. */
    private static <T> TypeSerializerSnapshot<T> readSnapshot(byte[] bytes, String what, ClassLoader loader) {
        try {
            return TypeSerializerSnapshot.readVersionedSnapshot(new DataInputDeserializer(bytes), loader);
        } catch (IOException | RuntimeException fault) {
            throw new IncompatibleState(what + " were stored with a type that cannot be loaded: " + fault.getMessage());
        }
    }

    private <T> Versions<T> resolve(String role, TypeSerializer<T> given, boolean mayMigrate, String what, ClassLoader loader)
            throws IOException {
        Map<Integer, byte[]> snapshots = roles.computeIfAbsent(role, key -> new ConcurrentSkipListMap<>());
        Map<Integer, TypeSerializer<T>> readers = new HashMap<>();
        Integer writerId = null;
        for (Map.Entry<Integer, byte[]> entry : snapshots.entrySet()) {
            TypeSerializerSnapshot<T> stored = readSnapshot(entry.getValue(), what, loader);
            TypeSerializerSchemaCompatibility<T> fit = given.snapshotConfiguration().resolveSchemaCompatibility(stored);
            if (fit.isIncompatible() || fit.isCompatibleAfterMigration() && !mayMigrate) {
                throw new IncompatibleState(what + " have a type that cannot read the stored ones; undo that change, or rename the state");
            }
            if (fit.isCompatibleAfterMigration()) {
                readers.put(entry.getKey(), stored.restoreSerializer());
            } else {
                readers.put(entry.getKey(), fit.isCompatibleAsIs() ? given : fit.getReconfiguredSerializer());
                writerId = entry.getKey();
            }
        }
        // A reconfigured serializer writes the stored format, but may know further classes, which its snapshot must have.
        TypeSerializer<T> writer = writerId == null ? given : readers.get(writerId);
        if (writerId == null || writer != given) {
            DataOutputSerializer snapshot = new DataOutputSerializer(256);
            TypeSerializerSnapshot.writeVersionedSnapshot(snapshot, writer.snapshotConfiguration());
            writerId = Arrays.hashCode(snapshot.getCopyOfBuffer());
            snapshots.put(writerId, snapshot.getCopyOfBuffer());
            readers.put(writerId, writer);
        }
        return new Versions<>(writerId, writer, readers);
    }
}
