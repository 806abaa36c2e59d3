import static org.apache.flink.table.api.Expressions.$;

import java.util.Map;
import java.util.TreeMap;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.table.api.Schema;
import org.apache.flink.table.api.Table;
import org.apache.flink.table.connector.ChangelogMode;
import org.apache.flink.types.Row;
import org.apache.flink.types.RowKind;

@SuppressWarnings("deprecation")
public final class Changelogs {
    public static void main(String[] args) throws Exception {
        Mixes mix = new Mixes();
        DataStream<Row> changes = mix.env.fromElements(Row.ofKind(RowKind.INSERT, "ada", 1), Row.ofKind(RowKind.INSERT, "bob", 2),
                Row.ofKind(RowKind.UPDATE_BEFORE, "ada", 1), Row.ofKind(RowKind.UPDATE_AFTER, "ada", 10), Row.ofKind(RowKind.DELETE, "bob", 2));
        Table all = mix.tables.fromChangelogStream(changes);
        Mixes.collect(mix.tables.toChangelogStream(all)).forEach(System.out::println);
        Table upserts = mix.tables.fromChangelogStream(changes.filter(row -> row.getKind() != RowKind.UPDATE_BEFORE),
                Schema.newBuilder().primaryKey("f0").build(), ChangelogMode.upsert());
        mix.showFinal(upserts.select($("f1").sum(), $("f1").min()));
        Map<Object, Object> latest = new TreeMap<>();
        Table sums = all.groupBy($("f0")).select($("f0"), $("f1").sum().as("total"));
        for (Row row : Mixes.collect(mix.tables.toChangelogStream(sums, Schema.newBuilder().build(), ChangelogMode.upsert()))) {
            latest.compute(row.getKind() == RowKind.UPDATE_BEFORE ? "retracted" : row.getField(0),
                    (key, old) -> row.getKind() == RowKind.DELETE ? null : row.getField(1));
        }
        System.out.println(latest);
    }
}
