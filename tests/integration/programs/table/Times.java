import static org.apache.flink.table.api.Expressions.$;
import static org.apache.flink.table.api.Expressions.dateFormat;
import static org.apache.flink.table.api.Expressions.lit;
import static org.apache.flink.table.api.Expressions.timestampDiff;
import static org.apache.flink.table.api.Expressions.toTimestampLtz;

import org.apache.flink.table.api.DataTypes;
import org.apache.flink.table.expressions.TimeIntervalUnit;
import org.apache.flink.table.expressions.TimePointUnit;

public class Times {
    public static void main(String[] arguments) throws Exception {
        Shop.show(Shop.streaming().from("orders").where($("id").isLess(4)).select(
                $("ts").plus(lit(90).minutes()), $("ts").minus(lit(5).millis()), $("ts").plus(lit(14).months()), $("ts").plus(lit(400).days()),
                $("ts").extract(TimeIntervalUnit.SECOND), $("ts").floor(TimeIntervalUnit.MINUTE), dateFormat($("ts"), "yyyy/MM/dd"),
                $("ts").cast(DataTypes.DATE()), timestampDiff(TimePointUnit.SECOND, lit("2024-01-01 00:00:00").toTimestamp(), $("ts")),
                toTimestampLtz($("id"), 0), lit("2024-03-01").toDate().minus(lit(1).days())));
    }
}
