package stream;

import java.time.Duration;
import java.util.IntSummaryStatistics;
import java.util.Map;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.streaming.api.windowing.assigners.TumblingEventTimeWindows;
import org.apache.flink.table.api.Schema;
import org.apache.flink.table.api.bridge.java.StreamTableEnvironment;
import org.apache.flink.types.Row;

/** Cases that lead from a stream through SQL to a stream again. All of them are restartable. */
final class Tables {
    private static final Map<String, String> QUERIES = Map.of(
            "late-windows", "SELECT `key`, window_time, SUM(`value`) FROM TABLE(HOP(TABLE late, DESCRIPTOR(rowtime), INTERVAL '1' SECOND, "
                    + "INTERVAL '2' SECOND)) GROUP BY `key`, window_start, window_end, window_time",
            "over", "SELECT `key`, rowtime, SUM(`value`) OVER (PARTITION BY `key` ORDER BY rowtime RANGE INTERVAL '2' SECOND PRECEDING) FROM events",
            "interval-join", "SELECT a.`key`, a.rowtime, b.`value` FROM events a JOIN events b ON a.`key` = b.`key` "
                    + "AND b.rowtime BETWEEN a.rowtime AND a.rowtime + INTERVAL '1' SECOND",
            "late-rows", "SELECT `key`, rowtime, `value` FROM late");

    private Tables() {}

    static void addTo(Cases cases) {
        StreamTableEnvironment tables = StreamTableEnvironment.create(cases.env);
        Schema.Builder marked = Schema.newBuilder().columnByMetadata("rowtime", "TIMESTAMP_LTZ(3)").watermark("rowtime", "SOURCE_WATERMARK()");
        Schema.Builder computed = Schema.newBuilder().columnByExpression("rowtime", "TO_TIMESTAMP_LTZ(`time`, 3)")
                .watermark("rowtime", "rowtime - INTERVAL '1' SECOND");
        tables.createTemporaryView("late", cases.events(2, true), marked.build());
        tables.createTemporaryView("events", cases.events(1, false), computed.build());
        QUERIES.forEach((name, query) -> cases.add("mixed." + name, unused -> tables.toDataStream(tables.sqlQuery(query))
                .keyBy(row -> row.<String>getFieldAs(0), Types.STRING).window(TumblingEventTimeWindows.of(Duration.ofSeconds(3)))
                .<String>apply((key, window, rows, out) -> out.collect(key + " " + window.getStart() + " " + summarize(rows)), Types.STRING)));
    }

    private static String summarize(Iterable<Row> rows) {
        IntSummaryStatistics values = new IntSummaryStatistics();
        rows.forEach(row -> values.accept(row.<Integer>getFieldAs(2)));
        return values.getCount() + " " + values.getSum();
    }
}
