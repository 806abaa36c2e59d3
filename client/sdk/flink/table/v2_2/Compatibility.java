package weir.flink.table;

import java.util.Optional;
import org.apache.flink.table.api.DataTypes;
import org.apache.flink.table.catalog.CatalogModel;
import org.apache.flink.table.catalog.GenericInMemoryCatalog;
import org.apache.flink.table.catalog.ObjectPath;
import org.apache.flink.table.catalog.TemporaryOperationListener;
import org.apache.flink.table.expressions.CallExpression;
import org.apache.flink.table.expressions.ResolvedExpression;
import org.apache.flink.table.expressions.SqlFactory;
import org.apache.flink.table.operations.CorrelatedFunctionQueryOperation;
import org.apache.flink.table.operations.QueryOperation;

/** What differs between the Table APIs of Flink 1.20 and 2.2. */
final class Compatibility {
    private Compatibility() {}

    /** An expression that prints itself as its summary. */
    interface Printable extends ResolvedExpression {
        @Override
        default String asSerializableString(SqlFactory factory) {
            return asSummaryString();
        }
    }

    abstract static class CatalogBase extends GenericInMemoryCatalog implements TemporaryOperationListener {
        CatalogBase(String name) {
            super(name);
        }

        @Override
        public void createModel(ObjectPath path, CatalogModel model, boolean ignoresExisting) {
            throw refuseModel();
        }

        @Override
        public CatalogModel onCreateTemporaryModel(ObjectPath path, CatalogModel model) {
            throw refuseModel();
        }

        @Override
        public void onDropTemporaryModel(ObjectPath path) {
            throw refuseModel();
        }

        private static RuntimeException refuseModel() {
            return Errors.unsupported("a ModelDescriptor", "use CREATE MODEL in executeSql");
        }
    }

    /** The call, if the operation is the right side of a lateral join. */
    static Optional<CallExpression> lateralCall(QueryOperation operation) {
        return operation instanceof CorrelatedFunctionQueryOperation lateral
                ? Optional.of(lateral.getResolvedFunction().toCallExpression(lateral.getArguments(), DataTypes.NULL())) : Optional.empty();
    }
}
