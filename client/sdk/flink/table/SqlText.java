package weir.flink.table;

import java.util.List;
import org.apache.flink.table.catalog.ResolvedSchema;
import org.apache.flink.table.operations.QueryOperation;

/**
 * A query or an INSERT that the program has written in SQL, and may run later.
 *
 * @param text has the mark of the program's line
 * @param database was the current one when the program wrote it
 * @param since is the time of {@link Bindings} at that moment
 * @param schema is null for an INSERT
 */
record SqlText(String text, SqlSession.Database database, long since, ResolvedSchema schema) implements QueryOperation {
    @Override
    public ResolvedSchema getResolvedSchema() {
        return schema;
    }

    @Override
    public String asSummaryString() {
        return text;
    }

    @Override
    public List<QueryOperation> getChildren() {
        return List.of();
    }
}
