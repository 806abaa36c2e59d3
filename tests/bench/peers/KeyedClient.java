import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import org.apache.flink.configuration.GlobalConfiguration;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/**
 * Submits {@link KeyedVehicles} to a Flink cluster. The argument is the folder with the cluster's config.yaml.
 * Each line of the input has the program's arguments between tabs, and is answered with the id of the job.
 */
public final class KeyedClient {
    private KeyedClient() {}

    public static void main(String[] arguments) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            var environment = new StreamExecutionEnvironment(GlobalConfiguration.loadConfiguration(arguments[0]));
            System.out.println(KeyedVehicles.submit(environment, line.split("\t")).getJobID());
        }
    }
}
