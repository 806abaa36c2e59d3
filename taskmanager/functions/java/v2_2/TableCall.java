package weir.host;

import java.util.List;
import java.util.Optional;
import org.apache.flink.table.connector.ChangelogMode;
import org.apache.flink.table.functions.TableSemantics;
import org.apache.flink.table.types.DataType;
import org.apache.flink.table.types.inference.CallContext;

/** What a call says about its table arguments. */
interface TableCall extends CallContext {
    /** A table argument. Weir gives a process function only inserted rows, in no order that it must know of. */
    record Table(DataType dataType, int[] partitionByColumns, int timeColumn) implements TableSemantics {
        @Override
        public int[] orderByColumns() {
            return new int[0];
        }

        @Override
        public Optional<ChangelogMode> changelogMode() {
            return Optional.of(ChangelogMode.insertOnly());
        }
    }

    List<Binding.Parameter> declared();

    List<Call.Argument> arguments();

    @Override
    default Optional<TableSemantics> getTableSemantics(int position) {
        Call.Argument argument = arguments().get(position);
        if (argument == null || argument.form() != Call.TABLE || position >= declared().size()) {
            return Optional.empty();
        }
        List<String> columns = argument.type().parts().stream().map(SqlType.Field::name).toList();
        int[] keys = argument.keys().stream().mapToInt(columns::indexOf).toArray();
        DataType type = declared().get(position).typeOr(getArgumentDataTypes().get(position));
        return Optional.of(new Table(type, keys, columns.indexOf(argument.timeColumn())));
    }
}
