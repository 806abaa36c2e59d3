import static org.apache.flink.table.api.Expressions.$;
import static org.apache.flink.table.api.Expressions.array;
import static org.apache.flink.table.api.Expressions.callSql;
import static org.apache.flink.table.api.Expressions.coalesce;
import static org.apache.flink.table.api.Expressions.ifThenElse;
import static org.apache.flink.table.api.Expressions.lit;
import static org.apache.flink.table.api.Expressions.map;
import static org.apache.flink.table.api.Expressions.negative;
import static org.apache.flink.table.api.Expressions.not;

import org.apache.flink.table.api.DataTypes;

public class Arithmetic {
    public static void main(String[] arguments) throws Exception {
        Shop.show(Shop.streaming().from("orders").select(
                $("id"), $("id").minus(lit(1).minus($("id"))), $("id").dividedBy(2), $("id").mod(3), negative($("id").minus(-1)),
                $("amount").times($("quantity")), $("amount").round(1), $("amount").floor(), $("id").power(2), $("id").cast(DataTypes.STRING()),
                $("id").between(2, 4).and($("shop").isNotNull()).or($("id").in(7, 8)), not($("id").isEqual(1)),
                ifThenElse($("id").isGreater(3), "late", "early"), $("quantity").ifNull(0L), $("shop").tryCast(DataTypes.INT()),
                coalesce($("quantity"), 9L), callSql("id * 10 + 1").times(2), array($("id"), 5).at(2), map("k", $("id")).at("k")));
    }
}
