import java.time.Duration;
import java.util.List;
import org.apache.flink.api.common.RuntimeExecutionMode;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.streaming.api.windowing.assigners.TumblingEventTimeWindows;
import org.apache.flink.table.api.Schema;

@SuppressWarnings("deprecation")
public final class EventTime {
    public static void main(String[] args) throws Exception {
        Mixes mix = new Mixes(3, RuntimeExecutionMode.STREAMING);
        mix.tables.createTemporaryView("marked", mix.timedClicks(), Mixes.withRowtime());
        mix.tables.createTemporaryView("computed", mix.clicks(), Schema.newBuilder().columnByExpression("rowtime", "TO_TIMESTAMP_LTZ(`at`, 3)")
                .columnByExpression("now", "PROCTIME()").watermark("rowtime", "rowtime - INTERVAL '1' SECOND").build());
        for (String view : List.of("marked", "computed")) {
            Mixes.show(mix.tables.toDataStream(mix.tables.sqlQuery("SELECT `user`, window_time, SUM(`count`) FROM TABLE(TUMBLE(TABLE " + view
                    + ", DESCRIPTOR(rowtime), INTERVAL '5' SECOND)) GROUP BY `user`, window_start, window_end, window_time")));
        }
        Mixes.show(mix.tables.toDataStream(mix.tables.from("marked")).keyBy(row -> row.<String>getFieldAs("user"), Types.STRING)
                .window(TumblingEventTimeWindows.of(Duration.ofSeconds(5))).reduce((first, last) -> last));
    }
}
