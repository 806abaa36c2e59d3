import org.apache.flink.api.common.RuntimeExecutionMode;
import org.apache.flink.table.api.Schema;
import org.apache.flink.types.Row;

@SuppressWarnings("deprecation")
public final class StreamJoins {
    public static void main(String[] args) throws Exception {
        Mixes mix = new Mixes(2, RuntimeExecutionMode.STREAMING);
        mix.tables.createTemporaryView("clicks", mix.timedClicks().filter(click -> click.count != 5 && click.count != 6).setParallelism(1),
                Mixes.withRowtime());
        mix.tables.createTemporaryView("unused", mix.env.socketTextStream("127.0.0.1", 1));
        mix.tables.createTemporaryView("rates", mix.env.fromElements(Row.of("ada", 10, 500L), Row.of("bob", 20, 900L), Row.of("ada", 30, 3500L)),
                Schema.newBuilder().columnByExpression("since", "TO_TIMESTAMP_LTZ(f2, 3)").watermark("since", "since").primaryKey("f0").build());
        mix.showFinal(mix.tables.sqlQuery("SELECT `user`, `count` * f1 FROM clicks JOIN rates FOR SYSTEM_TIME AS OF rowtime ON `user` = f0"));
        mix.showFinal(mix.tables.sqlQuery("SELECT a.`count`, b.`count` FROM clicks a LEFT JOIN clicks b ON a.`user` = b.`user` AND a.`at` < b.`at`"));
    }
}
