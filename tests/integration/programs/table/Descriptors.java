import static org.apache.flink.table.api.Expressions.$;
import static org.apache.flink.table.api.Expressions.lit;

import java.nio.file.Path;
import java.util.List;
import org.apache.flink.table.api.DataTypes;
import org.apache.flink.table.api.Schema;
import org.apache.flink.table.api.TableDescriptor;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.table.api.Tumble;

public class Descriptors {
    public static void main(String[] arguments) throws Exception {
        TableEnvironment tables = Shop.streaming();
        TableDescriptor source = TableDescriptor.forConnector("filesystem").format("csv").option("csv.ignore-parse-errors", "true")
                .option("path", Path.of("orders.csv").toAbsolutePath().toString())
                .schema(Schema.newBuilder().column("id", DataTypes.INT().notNull()).column("shop", "STRING").withComment("the shop's name")
                        .column("amount", DataTypes.DECIMAL(10, 2)).column("quantity", DataTypes.BIGINT()).column("ts", DataTypes.TIMESTAMP(3))
                        .columnByExpression("twice", $("id").times(2)).columnByExpression("loud", "UPPER(shop)")
                        .columnByExpression("now", "PROCTIME()").watermark("ts", "ts - INTERVAL '2' SECOND").build())
                .build();
        tables.createTemporaryTable("named", source);
        Shop.show(tables.sqlQuery("SELECT twice, loud FROM named"));
        tables.from(source).window(Tumble.over(lit(1).hours()).on($("ts")).as("w")).groupBy($("w")).select($("twice").sum())
                .executeInsert(TableDescriptor.forConnector("print").build()).await();
        tables.createTable("kept", source);
        System.out.println(List.of(tables.listTables()) + " " + List.of(tables.listTemporaryTables()));
    }
}
