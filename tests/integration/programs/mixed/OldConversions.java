import static org.apache.flink.table.api.Expressions.$;

import java.time.ZoneId;
import java.util.Map;
import java.util.TreeMap;
import org.apache.flink.table.api.Table;
import org.apache.flink.types.Row;

@SuppressWarnings("deprecation")
public final class OldConversions {
    public static void main(String[] args) throws Exception {
        Mixes mix = new Mixes();
        mix.tables.getConfig().setLocalTimeZone(ZoneId.of("Asia/Shanghai"));
        mix.tables.createTemporaryView("clicks",
                mix.tables.fromDataStream(mix.timedClicks(), $("user").as("name"), $("count").as("n"), $("at").rowtime(), $("now").proctime()));
        Mixes.show(mix.tables.toAppendStream(mix.tables.sqlQuery("SELECT name, TUMBLE_ROWTIME(`at`, INTERVAL '5' SECOND), SUM(n) * 1.5 "
                + "FROM clicks GROUP BY name, TUMBLE(`at`, INTERVAL '5' SECOND)"), Row.class));
        Table renamed = mix.tables.sqlQuery("SELECT name AS `user`, n * 2 AS `at`, n AS `count` FROM clicks WHERE n < 3");
        Mixes.show(mix.tables.toAppendStream(renamed, Mixes.Click.class));
        Map<String, Integer> counts = new TreeMap<>();
        Mixes.collect(mix.tables.toRetractStream(mix.tables.sqlQuery("SELECT name, COUNT(*) FROM clicks GROUP BY name"), Row.class))
                .forEach(change -> counts.merge(change.f1.toString().substring(2), change.f0 ? 1 : -1, (a, b) -> a + b == 0 ? null : a + b));
        System.out.println(counts);
    }
}
