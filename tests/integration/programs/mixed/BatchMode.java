import org.apache.flink.api.common.RuntimeExecutionMode;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.java.tuple.Tuple2;

@SuppressWarnings("deprecation")
public final class BatchMode {
    public static void main(String[] args) throws Exception {
        Mixes mix = new Mixes(2, RuntimeExecutionMode.BATCH);
        mix.tables.createTemporaryView("clicks", mix.clicks());
        Mixes.show(mix.tables.toDataStream(mix.tables.sqlQuery(
                "SELECT a.`user`, SUM(b.`count`) FROM clicks a JOIN clicks b ON a.`user` = b.`user` GROUP BY a.`user`")));
        mix.tables.executeSql("SELECT * FROM clicks ORDER BY `at` DESC LIMIT 3").print();
        Mixes words = new Mixes(2, RuntimeExecutionMode.BATCH);
        Mixes.show(words.env.fromSequence(1, 999).map(n -> Tuple2.of("word " + n % 7, 1), Types.TUPLE(Types.STRING, Types.INT))
                .keyBy(pair -> pair.f0).sum(1));
    }
}
