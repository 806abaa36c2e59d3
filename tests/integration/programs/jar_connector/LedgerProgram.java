package ledger;

import org.apache.flink.table.api.DataTypes;
import org.apache.flink.table.api.EnvironmentSettings;
import org.apache.flink.table.api.Schema;
import org.apache.flink.table.api.TableDescriptor;
import org.apache.flink.table.api.TableEnvironment;

/** A Table program whose own JAR has the connector. It copies the ledger `in` of a folder to `out`. */
public final class LedgerProgram {
    private LedgerProgram() {}

    public static void main(String[] arguments) throws Exception {
        TableEnvironment tables = TableEnvironment.create(EnvironmentSettings.inStreamingMode());
        tables.executeSql("CREATE TABLE numbers (n BIGINT) WITH ('connector' = 'ledger', 'path' = '" + arguments[0] + "/in')");
        tables.createTemporaryTable("doubled", TableDescriptor.forConnector("ledger").option("path", arguments[0] + "/out")
                .schema(Schema.newBuilder().column("n", DataTypes.BIGINT()).build()).build());
        tables.sqlQuery("SELECT 2 * n FROM numbers").executeInsert("doubled").await();
    }
}
