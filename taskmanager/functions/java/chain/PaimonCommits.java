package weir.host;

import static weir.host.Methods.call;

import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.flink.streaming.api.operators.StreamOperator;
import weir.plan.Fields;

/**
 * Prevents a loss of rows in Paimon's committer. A writer whose input has ended sends its last files under the
 * checkpoint id END. Paimon skips files whose id is not above that of the job's last commit, so after a commit
 * under END it drops all that it restores, and all that other writers send when they end.
 */
final class PaimonCommits {
    private static final String PACKAGE = "org.apache.paimon.flink.sink.";
    private static final long END = Long.MAX_VALUE;

    private PaimonCommits() {}

    /** Before a snapshot. The files of writers that have ended before the others become an ordinary part of this checkpoint. */
    static void assignEarlyEnds(StreamOperator<?> operator, long checkpoint) {
        Object committer = committerOf(operator);
        if (committer == null || !Boolean.FALSE.equals(Fields.getOrNull(committer, "endInput"))) {
            return;
        }
        for (Object committable : Fields.<Collection<?>>get(committer, "inputs")) {
            if (Long.valueOf(END).equals(Fields.getOrNull(committable, "checkpointId"))) {
                Fields.set(committable, "checkpointId", checkpoint);
            }
        }
    }

    /**
     * Before the operator is restored. Files can still follow a commit under END: if the checkpoint is from Flink or from
     * Weir 0.16.0, or if a drained job gets further input. Then the table's snapshots decide what is committed.
     */
    static void correctFilter(StreamOperator<?> operator) {
        Object committer = committerOf(operator);
        if (committer != null && Fields.has(committer, "committerFactory")) {
            Fields.set(committer, "committerFactory", Methods.intercept(Fields.get(committer, "committerFactory"), "create",
                    (factory, arguments) -> withCorrectFilter(call(factory, "create", arguments))));
        }
    }

    /** Null for any other operator. */
    private static Object committerOf(StreamOperator<?> operator) {
        if (!operator.getClass().getName().startsWith(PACKAGE)) {
            return null;
        }
        Object committer = Fields.has(operator, "commitOperator") ? Fields.get(operator, "commitOperator") : operator; // those for tags wrap it
        return committer.getClass().getName().equals(PACKAGE + "CommitterOperator") ? committer : null;
    }

    private static Object withCorrectFilter(Object committer) {
        Object ofTable = Fields.getOrNull(committer, "commit");
        Object ofFiles = ofTable == null ? null : Fields.getOrNull(ofTable, "commit");
        if (ofFiles != null && Stream.of("commitUser", "snapshotManager", "manifestList", "manifestFile").allMatch(name -> Fields.has(ofFiles, name))) {
            Fields.set(ofTable, "commit", Methods.intercept(ofFiles, "filterCommitted", (commit, arguments) -> filter(commit, (List<?>) arguments[0])));
        }
        return committer;
    }

    /** Returns those that are not committed yet. Paimon's own filter repeats the callbacks of the others, such as those for a metastore. */
    private static List<?> filter(Object commit, List<?> committables) {
        Optional<?> last = committables.isEmpty() ? Optional.empty()
                : call(Fields.get(commit, "snapshotManager"), "latestSnapshotOfUser", Fields.<String>get(commit, "commitUser"));
        if (last.isEmpty() || Methods.<Long>call(last.get(), "commitIdentifier") != END) {
            return call(commit, "filterCommitted", committables);
        }
        List<?> pending = findPending(commit, call(last.get(), "id"), committables);
        call(commit, "filterCommitted", committables.stream().filter(each -> !pending.contains(each)).toList());
        return pending;
    }

    /** Goes back to the job's last ordinary commit. Only what is newer, and has files that no later snapshot lists, is pending. */
    private static List<?> findPending(Object commit, long lastSnapshot, List<?> committables) {
        Object snapshots = Fields.get(commit, "snapshotManager");
        long earliest = call(snapshots, "earliestSnapshotId");
        long lastOrdinary = Long.MIN_VALUE;
        Set<String> manifests = new HashSet<>();
        for (long id = lastSnapshot; id >= earliest && lastOrdinary == Long.MIN_VALUE; id--) {
            Object snapshot = call(snapshots, "snapshot", id);
            if (!Fields.get(commit, "commitUser").equals(call(snapshot, "commitUser"))) {
                continue;
            }
            long identifier = call(snapshot, "commitIdentifier");
            if (identifier == END) {
                namesOf(call(Fields.get(commit, "manifestList"), "readDataManifests", snapshot)).forEach(manifests::add);
            } else {
                lastOrdinary = identifier;
            }
        }
        Set<String> unlisted = committables.stream().flatMap(PaimonCommits::newFilesOf).collect(Collectors.toCollection(HashSet::new));
        for (String manifest : manifests) {
            namesOf(call(Fields.get(commit, "manifestFile"), "read", manifest)).forEach(unlisted::remove);
        }
        long committed = lastOrdinary;
        return committables.stream().filter(each -> Methods.<Long>call(each, "identifier") > committed)
                .filter(each -> newFilesOf(each).findAny().isPresent() && newFilesOf(each).allMatch(unlisted::contains)).toList();
    }

    private static Stream<String> newFilesOf(Object committable) {
        return Methods.<List<?>>call(committable, "fileCommittables").stream()
                .flatMap(message -> namesOf(call(call(message, "newFilesIncrement"), "newFiles")));
    }

    private static Stream<String> namesOf(List<?> files) {
        return files.stream().map(file -> call(file, "fileName"));
    }
}
