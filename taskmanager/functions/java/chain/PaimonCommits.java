package weir.host;

import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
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

    private final boolean isFromSavepoint;
    private final Runnable onUnknown;
    /** What the committer was last asked to filter. */
    private List<?> offered = List.of();

    private PaimonCommits(boolean isFromSavepoint, Runnable onUnknown) {
        this.isFromSavepoint = isFromSavepoint;
        this.onUnknown = onUnknown;
    }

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
     * Before an operator is restored, or before its factory provides a coordinator. Files can still follow a commit under END: if the
     * checkpoint is from Flink or from Weir 0.16.0, or if an ended sink gets further input. Without checkpoints, they would be the rows
     * of an earlier attempt again, and must be dropped. `onUnknown` runs for a table whose filter cannot be replaced.
     */
    static void correctFilter(Object operator, boolean isFromSavepoint, Runnable onUnknown) {
        Object committer = committerOf(operator);
        if (committer == null || Boolean.FALSE.equals(Fields.getOrNull(committer, "streamingCheckpointEnabled"))) {
            return;
        }
        if (!Fields.has(committer, "streamingCheckpointEnabled") || !Fields.has(committer, "committerFactory")
                || !Methods.has(Fields.get(committer, "committerFactory"), "create")) {
            onUnknown.run();
            return;
        }
        PaimonCommits commits = new PaimonCommits(isFromSavepoint, onUnknown);
        Fields.set(committer, "committerFactory", Methods.intercept(Fields.get(committer, "committerFactory"), "create",
                (create, arguments) -> commits.correct(create.apply(arguments))));
    }

    static Engine.Warning unknownVersionOf(String step) {
        return new Engine.Warning(Engine.Warning.Kind.WRITE_IN_DOUBT, "step \"" + step + "\": Weir does not know this version of Paimon. After a "
                + "rollback, or if the input of a writer has ended before, Paimon may skip or repeat files. Compare the table with the input");
    }

    /** What has the committer's factory. Null for any other operator or factory. */
    private static Object committerOf(Object operator) {
        if (!operator.getClass().getName().startsWith(PACKAGE)) {
            return null;
        }
        Object committer = Fields.has(operator, "commitOperator") ? Fields.get(operator, "commitOperator") : operator; // those for tags wrap it
        return Set.of("CommitterOperator", "CoordinatorCommittingFactory").contains(committer.getClass().getSimpleName()) ? committer : null;
    }

    @SuppressWarnings("serial")
    private Object correct(Object committer) {
        if (Fields.getOrNull(committer, "tableCommitters") instanceof Map<?, ?> tables) { // that for many tables adds more later
            Map<Object, Object> corrected = new HashMap<>() {
                @Override
                public Object put(Object table, Object added) {
                    replaceFilter(added, () -> offeredFor(table));
                    return super.put(table, added);
                }
            };
            tables.forEach(corrected::put);
            Fields.set(committer, "tableCommitters", corrected);
        } else {
            replaceFilter(committer, () -> offered.stream());
        }
        return Methods.intercept(committer, "filterAndCommit", (filter, arguments) -> {
            offered = (List<?>) arguments[0];
            return filter.apply(arguments);
        });
    }

    private Stream<?> offeredFor(Object table) {
        return offered.stream().map(ofTables -> Methods.<Map<?, ?>>call(ofTables, "manifestCommittables").get(table)).filter(Objects::nonNull);
    }

    private void replaceFilter(Object committer, Supplier<Stream<?>> committables) {
        Object ofTable = Fields.getOrNull(committer, "commit");
        Object ofFiles = ofTable == null ? null : Fields.getOrNull(ofTable, "commit");
        if (ofFiles == null || !PaimonFilter.fits(ofFiles)) {
            onUnknown.run();
            return;
        }
        PaimonFilter filter = new PaimonFilter(ofFiles, committables, isFromSavepoint);
        Fields.set(ofTable, "commit", Methods.intercept(ofFiles, PaimonFilter.METHOD, (replaced, arguments) -> filter.filter(arguments[0])));
    }
}
