import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.table.api.bridge.java.StreamTableEnvironment;

/** Executes its arguments as SQL statements. */
public final class Script {
    private Script() {}

    public static void main(String[] statements) {
        StreamTableEnvironment tables = StreamTableEnvironment.create(StreamExecutionEnvironment.getExecutionEnvironment());
        for (String statement : statements) {
            tables.executeSql(statement);
        }
    }
}
