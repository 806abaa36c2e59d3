package weir.host;

import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import org.apache.flink.streaming.api.operators.StreamOperator;
import weir.plan.Fields;

/**
 * Prevents a loss of rows in Paimon's committer. A writer whose input has ended sends its last files under the
 * checkpoint id END. Paimon skips files whose id is not above that of the job's last commit, so after a commit
 * under END it drops all that it restores, and all that other writers send when they end.
 */
final class PaimonCommits {
    static final long END = Long.MAX_VALUE;
    private static final String PACKAGE = "org.apache.paimon.flink.sink.";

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
     * Before the operator is restored. Files can still follow a commit under END: if the checkpoint is from Flink or from Weir 0.16.0, or if
     * an ended sink gets further input. Without checkpoints, they would be the rows of an earlier attempt again, and must be dropped.
     */
    static void correctFilter(StreamOperator<?> operator, boolean isFromSavepoint) {
        Object committer = committerOf(operator);
        if (committer != null && Fields.has(committer, "committerFactory") && Boolean.TRUE.equals(Fields.getOrNull(committer, "streamingCheckpointEnabled"))) {
            Fields.set(committer, "committerFactory", Methods.intercept(Fields.get(committer, "committerFactory"), "create",
                    (factory, arguments) -> withCorrectFilter(Methods.call(factory, "create", arguments), isFromSavepoint)));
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

    @SuppressWarnings("serial")
    private static Object withCorrectFilter(Object committer, boolean isFromSavepoint) {
        if (Fields.getOrNull(committer, "tableCommitters") instanceof Map<?, ?> tables && tables.isEmpty()) { // that for many tables adds them later
            Fields.set(committer, "tableCommitters", new HashMap<Object, Object>() {
                @Override
                public Object put(Object table, Object added) {
                    return super.put(table, withCorrectFilter(added, isFromSavepoint));
                }
            });
        }
        Object ofTable = Fields.getOrNull(committer, "commit");
        Object ofFiles = ofTable == null ? null : Fields.getOrNull(ofTable, "commit");
        if (ofFiles != null && PaimonFilter.fits(ofFiles)) {
            PaimonFilter filter = new PaimonFilter(ofFiles, isFromSavepoint);
            Fields.set(ofTable, "commit", Methods.intercept(ofFiles, PaimonFilter.METHOD, (commit, arguments) -> filter.filter(arguments[0])));
        }
        return committer;
    }
}
