package weir.host;

import static weir.host.Methods.call;
import static weir.host.PaimonCommits.END;

import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import weir.plan.Fields;

/**
 * Decides which of a job's committables a Paimon table lacks. Paimon's own filter compares their ids with that of the job's last
 * commit. That is wrong if one of them is END, and after a rollback, which repeats ids. This one looks for their files in the snapshots.
 */
final class PaimonFilter {
    static final String METHOD = "filterCommitted";
    private static final long NONE = Long.MIN_VALUE;

    /** A FileStoreCommitImpl. */
    private final Object commit;
    private final String user;
    private final Object snapshots;
    private final Supplier<Stream<?>> offered;
    /** The next committables are those of a savepoint, which other jobs may have continued long ago. */
    private boolean mayBeOld;

    PaimonFilter(Object commit, Supplier<Stream<?>> offered, boolean isFromSavepoint) {
        this.commit = commit;
        this.offered = offered;
        user = Fields.get(commit, "commitUser");
        snapshots = Fields.get(commit, "snapshotManager");
        mayBeOld = isFromSavepoint;
    }

    static boolean fits(Object commit) {
        return Methods.has(commit, METHOD)
                && Stream.of("commitUser", "snapshotManager", "manifestList", "manifestFile").allMatch(name -> Fields.has(commit, name));
    }

    /** Replaces METHOD. Its argument is a list that is sorted by id, or before Paimon 0.9 only the ids of what the committer was offered. */
    Object filter(Object argument) {
        List<?> committables = argument instanceof List<?> list ? list : offered.get().sorted(Comparator.comparing(PaimonFilter::idOf)).toList();
        Optional<?> last = committables.isEmpty() ? Optional.empty() : call(snapshots, "latestSnapshotOfUser", user);
        int committed = last.isEmpty() ? countRetained(committables) : countCommitted(committables, last.get());
        mayBeOld = false;
        List<?> lacking = committables.subList(committed, committables.size());
        if (argument instanceof Set<?>) {
            return lacking.stream().map(PaimonFilter::idOf).collect(Collectors.toSet());
        }
        call(commit, METHOD, committables.subList(0, committed)); // repeats their callbacks, such as those for a metastore
        return lacking;
    }

    /** The job has no snapshot, though other writers may have expired some. Paimon fails if it is offered a file that is gone. */
    private int countRetained(List<?> committables) {
        Long earliestId = committables.isEmpty() ? null : call(snapshots, "earliestSnapshotId");
        if (earliestId == null || earliestId == 1) {
            return 0;
        }
        Object earliest = call(snapshots, "snapshot", earliestId);
        boolean hasOldFiles = false;
        for (int count = committables.size(); count > 0; count--) {
            List<?> files = newFilesOf(committables.get(count - 1));
            hasOldFiles |= !areNewerThan(earliest, files);
            if (!files.isEmpty() && (mayBeOld || hasOldFiles) && areRetained(files, earliest)) {
                return count;
            }
        }
        if (hasOldFiles && retainsChangelog()) {
            throw expired();
        }
        return 0;
    }

    /** A changelog that outlives its snapshot keeps their files too. */
    private boolean retainsChangelog() {
        Object table = call(call(snapshots, "snapshotDirectory"), "getParent");
        return call(call(snapshots, "fileIO"), "exists", Methods.create(table, "Path", table, "changelog"));
    }

    /** True if the earliest snapshot or a tag keeps the files of an expired commit. */
    private boolean areRetained(List<?> files, Object earliest) {
        Object[] place = Stream.of("fileIO", "tablePath", "branch").filter(part -> Methods.has(snapshots, part)).map(part -> call(snapshots, part)).toArray();
        Object tags = Methods.create(snapshots, "TagManager", place);
        return listsAny(earliest, files) || Methods.<List<?>>call(tags, "taggedSnapshots").stream().anyMatch(tag -> listsAny(tag, files));
    }

    /** `last` is the job's last snapshot. A committable without new files only compacts, and later ones may depend on it. */
    private int countCommitted(List<?> committables, Object last) {
        int count = committables.size();
        for (int i = count - 1; i >= 0; i--) {
            long id = idOf(committables.get(i));
            List<?> files = newFilesOf(committables.get(i));
            if (files.isEmpty()) {
                count = id > (count < committables.size() ? lastOrdinaryId(last) : commitIdOf(last)) ? i : count;
            } else if (isCommitted(id, files, last)) {
                break;
            } else {
                count = i;
            }
        }
        return count;
    }

    private boolean isCommitted(long id, List<?> files, Object last) {
        if (!mayBeOld && id > commitIdOf(last)) {
            return false;
        }
        if (history(last).anyMatch(snapshot -> commitIdOf(snapshot) == id && listsAny(snapshot, files))) {
            return true;
        }
        long earliest = call(snapshots, "earliestSnapshotId");
        return earliest > 1 && hasExpired(id, files, last, call(snapshots, "snapshot", earliest));
    }

    /** No snapshot has committed the files, but an expired one may have. Ids mislead after a rollback, and times in another zone. */
    private boolean hasExpired(long id, List<?> files, Object last, Object earliest) {
        boolean isNewByTime = areNewerThan(earliest, files);
        boolean isNewById = id == END || id > lastOrdinaryId(last);
        if (isNewByTime == isNewById) {
            return !isNewByTime;
        }
        if (listsAny(last, files)) {
            return true;
        }
        if (mayBeOld) {
            throw expired();
        }
        return !isNewByTime;
    }

    private static Refusal expired() {
        return new Refusal("the Paimon table has expired the snapshots that tell whether the restored files are committed; start from another "
                + "savepoint, or roll the table back to this savepoint's tag. If it was taken in another time zone, use that zone");
    }

    /** The job's snapshots, newest first. They are read on demand. */
    private Stream<Object> history(Object last) {
        long earliest = call(snapshots, "earliestSnapshotId");
        return LongStream.iterate(call(last, "id"), id -> id >= earliest, id -> id - 1).<Object>mapToObj(id -> call(snapshots, "snapshot", id))
                .filter(snapshot -> user.equals(call(snapshot, "commitUser")));
    }

    private long lastOrdinaryId(Object last) {
        return history(last).mapToLong(PaimonFilter::commitIdOf).filter(id -> id != END).findFirst().orElse(NONE);
    }

    /** Begins with the last manifests, which are those of the snapshot's own changes. */
    private boolean listsAny(Object snapshot, List<?> files) {
        Set<String> names = files.stream().map(PaimonFilter::nameOf).collect(Collectors.toSet());
        Object lists = Fields.get(commit, "manifestList");
        List<?> manifests = Methods.has(lists, "readDataManifests") ? call(lists, "readDataManifests", snapshot) : call(snapshot, "dataManifests", lists);
        for (int i = manifests.size() - 1; i >= 0; i--) {
            List<?> entries = call(Fields.get(commit, "manifestFile"), "read", nameOf(manifests.get(i)));
            if (entries.stream().anyMatch(entry -> names.contains(nameOf(call(entry, "file"))))) {
                return true;
            }
        }
        return false;
    }

    private static boolean areNewerThan(Object snapshot, List<?> files) {
        long since = call(snapshot, "timeMillis");
        return files.stream().allMatch(file -> Methods.<Long>call(file, "creationTimeEpochMillis") >= since);
    }

    private static List<?> newFilesOf(Object committable) {
        return Methods.<List<?>>call(committable, "fileCommittables").stream()
                .flatMap(message -> Methods.<List<?>>call(call(message, "newFilesIncrement"), "newFiles").stream()).toList();
    }

    private static long idOf(Object committable) {
        return call(committable, "identifier");
    }

    private static long commitIdOf(Object snapshot) {
        return call(snapshot, "commitIdentifier");
    }

    private static String nameOf(Object file) {
        return call(file, "fileName");
    }
}
