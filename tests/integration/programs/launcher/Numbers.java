import static org.apache.flink.table.api.Expressions.$;
import static org.apache.flink.table.api.Expressions.call;

import org.apache.flink.table.api.DataTypes;
import org.apache.flink.table.api.EnvironmentSettings;
import org.apache.flink.table.api.Table;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.table.functions.ScalarFunction;

/** Writes 1, 2, 3 and so on with a label to the folder of its first argument. */
public class Numbers {
    public static class Label extends ScalarFunction {
        private final String label;

        public Label(String label) {
            this.label = label;
        }

        public String eval(Long n) {
            return label;
        }
    }

    static TableEnvironment define(String folder) {
        TableEnvironment tables = TableEnvironment.create(EnvironmentSettings.inStreamingMode());
        tables.getConfig().set("pipeline.name", "numbers").set("execution.checkpointing.interval", "200 ms");
        tables.executeSql("CREATE TABLE numbers (n BIGINT) WITH ('connector' = 'datagen', 'rows-per-second' = '200', "
                + "'fields.n.kind' = 'sequence', 'fields.n.start' = '1', 'fields.n.end' = '1000000000')");
        tables.executeSql("CREATE TABLE written (n BIGINT, label STRING) WITH ('connector' = 'filesystem', 'format' = 'json', "
                + "'sink.rolling-policy.rollover-interval' = '100 ms', 'path' = '" + folder + "')");
        return tables;
    }

    /** A second argument is the label, which a function object then adds. Without it, the program waits for its job. */
    public static void main(String[] arguments) throws Exception {
        TableEnvironment tables = define(arguments.length > 0 ? arguments[0] : System.getenv("NUMBERS"));
        if (System.getenv("STORES") != null) {
            tables.executeSql("CREATE TABLE cluster.default_database.stored (n INT) WITH ('connector' = 'blackhole')");
            System.out.println("defined " + tables.from("cluster.default_database.stored").getResolvedSchema().getColumnNames());
        }
        try {
            Table numbers = tables.from("numbers");
            if (arguments.length > 1) {
                numbers.addColumns(call(new Label(arguments[1]), $("n"))).executeInsert("written");
            } else {
                numbers.addColumns($("n").cast(DataTypes.STRING())).executeInsert("written").await();
            }
        } finally {
            System.out.println("after the job");
        }
    }
}
