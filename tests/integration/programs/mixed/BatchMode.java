import org.apache.flink.api.common.RuntimeExecutionMode;

@SuppressWarnings("deprecation")
public final class BatchMode {
    public static void main(String[] args) throws Exception {
        Mixes mix = new Mixes(2, RuntimeExecutionMode.BATCH);
        mix.tables.createTemporaryView("clicks", mix.clicks());
        Mixes.show(mix.tables.toDataStream(mix.tables.sqlQuery(
                "SELECT a.`user`, SUM(b.`count`) FROM clicks a JOIN clicks b ON a.`user` = b.`user` GROUP BY a.`user`")));
        mix.tables.executeSql("SELECT * FROM clicks ORDER BY `at` DESC LIMIT 3").print();
    }
}
