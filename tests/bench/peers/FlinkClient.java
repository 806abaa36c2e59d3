import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.GlobalConfiguration;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.table.api.TableResult;

/**
 * Submits SQL scripts to a Flink cluster. It stays for the whole benchmark, since a new client
 * would need seconds for each job.
 *
 * <p>The argument is the folder with the cluster's config.yaml. Each line of the input is the path
 * of a script that ends with an INSERT, and is answered with the id of the job.
 */
public final class FlinkClient {
    private FlinkClient() {}

    public static void main(String[] arguments) throws IOException {
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String path = input.readLine(); path != null; path = input.readLine()) {
            Configuration configuration = GlobalConfiguration.loadConfiguration(arguments[0]);
            System.out.println(submit(configuration, Files.readString(Path.of(path))));
        }
    }

    private static String submit(Configuration configuration, String script) {
        TableEnvironment tables = TableEnvironment.create(configuration);
        TableResult result = null;
        for (String statement : script.split(";\n")) {
            result = tables.executeSql(statement);
        }
        return result.getJobClient().orElseThrow().getJobID().toString();
    }
}
