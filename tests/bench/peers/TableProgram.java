import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.flink.table.api.EnvironmentSettings;
import org.apache.flink.table.api.TableEnvironment;

/** A Table program that executes the statements of the script that its argument names. */
public final class TableProgram {
    private TableProgram() {}

    public static void main(String[] arguments) throws IOException {
        TableEnvironment tables = TableEnvironment.create(EnvironmentSettings.inStreamingMode());
        tables.getConfig().set("execution.checkpointing.interval", "1 s");
        tables.getConfig().set("table.local-time-zone", "UTC");
        for (String statement : Files.readString(Path.of(arguments[0])).split(";\n")) {
            tables.executeSql(statement);
        }
    }
}
