import org.apache.flink.core.execution.JobClient;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.types.Row;
import org.apache.flink.util.CloseableIterator;

public class EndlessQuery {
    public static void main(String[] arguments) throws Exception {
        TableEnvironment tables = Shop.streaming();
        tables.executeSql("CREATE TABLE endless (n INT) WITH ('connector' = 'datagen', 'fields.n.min' = '5', 'fields.n.max' = '5')");
        try (CloseableIterator<Row> rows = tables.executeSql("SELECT n FROM endless").collect()) {
            System.out.println(rows.next() + " " + rows.next());
        }
        tables.executeSql("CREATE TABLE nowhere (n INT) WITH ('connector' = 'blackhole')");
        JobClient job = tables.from("endless").executeInsert("nowhere").getJobClient().orElseThrow();
        System.out.println(job.getJobStatus().get().isGloballyTerminalState());
        job.cancel().get();
    }
}
