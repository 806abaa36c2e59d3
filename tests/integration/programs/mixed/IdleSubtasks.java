import java.time.Duration;
import org.apache.flink.api.common.RuntimeExecutionMode;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.connector.source.util.ratelimit.RateLimiterStrategy;
import org.apache.flink.connector.datagen.source.DataGeneratorSource;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.windowing.assigners.TumblingEventTimeWindows;
import org.apache.flink.table.api.Schema;
import org.apache.flink.table.api.Table;

/** One subtask of an endless stream never has a record. Windows in SQL and after it close only if its idleness reaches them. */
public final class IdleSubtasks {
    public static void main(String[] args) throws Exception {
        Mixes mix = new Mixes(2, RuntimeExecutionMode.STREAMING);
        mix.tables.getConfig().set("table.exec.source.idle-timeout", "1 s");
        DataGeneratorSource<Long> numbers = new DataGeneratorSource<>(n -> n * 1000, Long.MAX_VALUE, RateLimiterStrategy.perSecond(50), Types.LONG);
        DataStream<Long> times = mix.env.fromSource(numbers, WatermarkStrategy.noWatermarks(), "numbers").setParallelism(1).global().map(n -> n);
        mix.tables.createTemporaryView("marked", times.assignTimestampsAndWatermarks(WatermarkStrategy.<Long>forMonotonousTimestamps()
                .withTimestampAssigner((time, earlier) -> time).withIdleness(Duration.ofSeconds(1))), Mixes.withRowtime());
        mix.tables.createTemporaryView("computed", times,
                Schema.newBuilder().columnByExpression("rowtime", "TO_TIMESTAMP_LTZ(f0, 3)").watermark("rowtime", "rowtime").build());
        System.out.println(mix.tables.toDataStream(mix.tables.from("marked")).windowAll(TumblingEventTimeWindows.of(Duration.ofSeconds(5)))
                .reduce((first, last) -> last).executeAndCollect(2));
        Table sums = mix.tables.sqlQuery("SELECT SUM(f0) FROM computed GROUP BY TUMBLE(rowtime, INTERVAL '5' SECOND)");
        System.out.println(mix.tables.toDataStream(sums).executeAndCollect(2));
    }
}
