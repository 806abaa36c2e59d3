import static org.apache.flink.table.api.Expressions.$;

import java.time.ZoneId;
import org.apache.flink.table.api.Schema;
import org.apache.flink.table.api.Table;

@SuppressWarnings("deprecation")
public final class RowtimeMetadata {
    public static void main(String[] args) throws Exception {
        Mixes mix = new Mixes();
        mix.tables.getConfig().setLocalTimeZone(ZoneId.of("Asia/Kolkata"));
        Table local = mix.tables.fromDataStream(mix.timedClicks(), Schema.newBuilder().columnByMetadata("ts", "TIMESTAMP(3)", "rowtime", true).build());
        Mixes.show(mix.tables.toDataStream(local));
        Table timed = mix.tables.fromDataStream(mix.timedClicks(), Mixes.withRowtime()).select($("user"), $("rowtime"));
        Mixes.show(mix.tables.toChangelogStream(timed,
                Schema.newBuilder().column("user", "STRING").columnByMetadata("rowtime", "TIMESTAMP_LTZ(3)").build()));
    }
}
