package weir.plan;

import java.util.Map;
import java.util.TreeMap;
import org.apache.flink.configuration.Configuration;

/**
 * What the hosts of a job import from a savepoint of Flink. It is stored in the plan's job
 * configuration. A new component of {@link Plan} would change the plans of all other jobs too.
 *
 * @param checksum of the savepoint's _metadata when the job was planned
 * @param operators for the vertex id of an operator, its id in the savepoint
 */
public record ImportOrder(String folder, long checksum, Map<Integer, String> operators) {
    private static final String FOLDER = "weir.import.folder";
    private static final String CHECKSUM = "weir.import.checksum";
    private static final String OPERATOR = "weir.import.operator.";

    /** Null if the job takes over nothing. */
    public static ImportOrder read(Configuration configuration) {
        Map<String, String> settings = configuration.toMap();
        if (!settings.containsKey(FOLDER)) {
            return null;
        }
        Map<Integer, String> operators = new TreeMap<>();
        settings.forEach((key, id) -> {
            if (key.startsWith(OPERATOR)) {
                operators.put(Integer.valueOf(key.substring(OPERATOR.length())), id);
            }
        });
        return new ImportOrder(settings.get(FOLDER), Long.parseLong(settings.get(CHECKSUM)), operators);
    }

    public void write(Configuration configuration) {
        configuration.setString(FOLDER, folder);
        configuration.setString(CHECKSUM, Long.toString(checksum));
        operators.forEach((vertex, id) -> configuration.setString(OPERATOR + vertex, id));
    }
}
