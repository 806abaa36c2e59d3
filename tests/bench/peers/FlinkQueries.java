import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.flink.configuration.GlobalConfiguration;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.table.api.TableResult;
import org.apache.flink.types.Row;
import org.apache.flink.types.RowKind;
import org.apache.flink.util.CloseableIterator;
import org.apache.flink.util.ExceptionUtils;

/**
 * Runs SQL scripts on a Flink cluster, each to its end.
 *
 * <p>The argument is the folder with the cluster's config.yaml. Each line of the input is the path
 * of a script that ends with an INSERT or a query. It is answered with one line of JSON: the list of
 * the query's final rows, or a string that says why the script has failed. If a tab and the word
 * "detached" follow the path, the job keeps running, and the only row holds its id.
 */
public final class FlinkQueries {
    private static final Pattern SET = Pattern.compile("SET '([^']*)' = '([^']*)'");

    private FlinkQueries() {}

    public static void main(String[] arguments) throws IOException {
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            Object answer;
            try {
                String script = Files.readString(Path.of(line.split("\t")[0]));
                answer = run(TableEnvironment.create(GlobalConfiguration.loadConfiguration(arguments[0])), script, line.endsWith("\tdetached"));
            } catch (Exception failure) {
                answer = ExceptionUtils.stringifyException(failure);
            }
            System.out.println(new ObjectMapper().writeValueAsString(answer));
        }
    }

    private static List<List<String>> run(TableEnvironment tables, String script, boolean isDetached) throws Exception {
        String[] statements = script.strip().split(";\n");
        TableResult result = null;
        for (String statement : statements) {
            Matcher setting = SET.matcher(statement);
            if (setting.matches()) {
                tables.getConfig().set(setting.group(1), setting.group(2));
            } else {
                result = tables.executeSql(statement);
            }
        }
        if (isDetached) {
            return List.of(List.of(result.getJobClient().orElseThrow().getJobID().toString()));
        }
        if (statements[statements.length - 1].startsWith("INSERT")) {
            result.await();
            return List.of();
        }
        return finalRows(result.collect());
    }

    private static List<List<String>> finalRows(CloseableIterator<Row> changes) {
        List<List<String>> rows = new ArrayList<>();
        changes.forEachRemaining(change -> {
            List<String> row = new ArrayList<>();
            for (int i = 0; i < change.getArity(); i++) {
                row.add(Objects.toString(change.getField(i), null));
            }
            if (change.getKind() == RowKind.INSERT || change.getKind() == RowKind.UPDATE_AFTER) {
                rows.add(row);
            } else {
                rows.remove(row);
            }
        });
        return rows;
    }
}
