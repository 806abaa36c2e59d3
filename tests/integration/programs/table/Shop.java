import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.apache.flink.table.api.EnvironmentSettings;
import org.apache.flink.table.api.Table;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.types.RowKind;

/** The tables of the programs, and how they print results whose order is not defined. */
public final class Shop {
    public static final String ORDERS = """
            CREATE TABLE orders (id INT, shop STRING, amount DECIMAL(10, 2), quantity BIGINT, ts TIMESTAMP(3),
              WATERMARK FOR ts AS ts - INTERVAL '1' SECOND)
            WITH ('connector' = 'filesystem', 'path' = '%s', 'format' = 'csv',
              'csv.ignore-parse-errors' = 'true')""".formatted(Path.of("orders.csv").toAbsolutePath());

    private Shop() {}

    public static TableEnvironment streaming() {
        return withTables(TableEnvironment.create(EnvironmentSettings.inStreamingMode()));
    }

    public static TableEnvironment batch() {
        return withTables(TableEnvironment.create(EnvironmentSettings.inBatchMode()));
    }

    public static <T extends TableEnvironment> T withTables(T tables) {
        tables.getConfig().set("parallelism.default", "1");
        tables.executeSql(ORDERS);
        tables.executeSql("CREATE VIEW shops AS SELECT NULLIF(name, '') AS name, NULLIF(city, '') AS city "
                + "FROM (VALUES ('ab', 'Oslo'), ('cd', 'Lima'), ('zz', 'Pisa')) AS t(name, city)");
        return tables;
    }

    /** Prints the columns' names, and the sorted rows that remain after all changes. */
    public static void show(Table table) {
        System.out.println(table.getResolvedSchema().getColumnNames());
        List<String> rows = new ArrayList<>();
        table.execute().collect().forEachRemaining(row -> {
            boolean adds = row.getKind() == RowKind.INSERT || row.getKind() == RowKind.UPDATE_AFTER;
            row.setKind(RowKind.INSERT);
            if (adds) {
                rows.add(row.toString());
            } else {
                rows.remove(row.toString());
            }
        });
        rows.stream().sorted().forEach(System.out::println);
    }

    public static String newFolder() throws IOException {
        return Files.createTempDirectory(Path.of("").toAbsolutePath(), "out").toString();
    }
}
