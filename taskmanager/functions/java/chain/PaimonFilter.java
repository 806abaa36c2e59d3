package weir.host;

import static weir.host.Methods.call;

import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import weir.plan.Fields;

/**
 * Decides which of a job's committables a Paimon table lacks. Paimon's own filter compares their ids with that of the job's last
 * commit, which means nothing if that is END. Then this one looks for their files in the table's snapshots.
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
        int committed = committables.isEmpty() ? -1 : countCommitted(committables);
        mayBeOld = false;
        if (committed < 0) {
            return call(commit, METHOD, argument);
        }
        List<?> lacking = committables.subList(committed, committables.size());
        if (argument instanceof Set<?>) {
            return lacking.stream().map(PaimonFilter::idOf).collect(Collectors.toSet());
        }
        call(commit, METHOD, committables.subList(0, committed)); // repeats their callbacks, such as those for a metastore
        return lacking;
    }

    /** Negative if Paimon's filter is right. */
    private int countCommitted(List<?> committables) {
        Optional<?> last = call(snapshots, "latestSnapshotOfUser", user);
        if (last.isEmpty() || Methods.<Long>call(last.get(), "commitIdentifier") != PaimonCommits.END) {
            return -1;
        }
        long earliest = call(snapshots, "earliestSnapshotId");
        Set<String> manifests = new HashSet<>();
        long lastOrdinary = readEnds(call(last.get(), "id"), earliest, manifests);
        Set<String> unlisted = committables.stream().flatMap(PaimonFilter::newFilesOf).map(PaimonFilter::nameOf)
                .collect(Collectors.toCollection(HashSet::new));
        for (String manifest : manifests) {
            Methods.<List<?>>call(Fields.get(commit, "manifestFile"), "read", manifest)
                    .forEach(entry -> unlisted.remove(nameOf(call(entry, "file"))));
        }
        int count = committables.size();
        while (count > 0 && idOf(committables.get(count - 1)) > lastOrdinary
                && newFilesOf(committables.get(count - 1)).map(PaimonFilter::nameOf).allMatch(unlisted::contains)) {
            count--;
        }
        List<?> files = committables.stream().skip(count).flatMap(PaimonFilter::newFilesOf).toList();
        if (mayBeOld && lastOrdinary == NONE && earliest > 1) {
            refuseIfOlder(files, call(snapshots, "snapshot", earliest));
        }
        return files.isEmpty() ? -1 : count;
    }

    /** Goes back to the job's last ordinary commit, and returns its id or NONE. Collects the manifests of the job's commits after it. */
    private long readEnds(long last, long earliest, Set<String> manifests) {
        for (long id = last; id >= earliest; id--) {
            Object snapshot = call(snapshots, "snapshot", id);
            if (user.equals(call(snapshot, "commitUser"))) {
                long identifier = call(snapshot, "commitIdentifier");
                if (identifier != PaimonCommits.END) {
                    return identifier;
                }
                manifestsOf(snapshot).forEach(each -> manifests.add(nameOf(each)));
            }
        }
        return NONE;
    }

    private List<?> manifestsOf(Object snapshot) {
        Object lists = Fields.get(commit, "manifestList");
        return Methods.has(lists, "readDataManifests") ? call(lists, "readDataManifests", snapshot) : call(snapshot, "dataManifests", lists);
    }

    /** An expired snapshot may have added such a file, and a compaction removed it. */
    private static void refuseIfOlder(List<?> files, Object earliest) {
        long since = call(earliest, "timeMillis");
        if (files.stream().anyMatch(file -> Methods.<Long>call(file, "creationTimeEpochMillis") < since)) {
            throw new Refusal("the Paimon table has expired the snapshots that tell whether the savepoint's files are committed; "
                    + "start from a newer savepoint, or roll the table back to this savepoint's tag");
        }
    }

    private static Stream<?> newFilesOf(Object committable) {
        return Methods.<List<?>>call(committable, "fileCommittables").stream()
                .flatMap(message -> Methods.<List<?>>call(call(message, "newFilesIncrement"), "newFiles").stream());
    }

    private static long idOf(Object committable) {
        return call(committable, "identifier");
    }

    private static String nameOf(Object file) {
        return call(file, "fileName");
    }
}
