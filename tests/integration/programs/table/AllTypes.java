import java.time.ZoneId;
import org.apache.flink.table.api.Table;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.types.Row;

public class AllTypes {
    public static void main(String[] arguments) throws Exception {
        TableEnvironment tables = Shop.batch();
        tables.getConfig().setLocalTimeZone(ZoneId.of("Asia/Tokyo"));
        Table table = tables.sqlQuery("""
                SELECT TRUE b, CAST(-1 AS TINYINT) t, CAST(2 AS SMALLINT) s, 3 i, 9007199254740993 l, CAST(1.1 AS FLOAT) f, 1e20 d,
                  CAST('NaN' AS DOUBLE) nan, CAST('12345678901234567890.120' AS DECIMAL(30, 3)) de, 'it''s "ü"' op, x'00ff' bin, DATE '1969-12-31' da,
                  TIME '10:11:12' ti, TIMESTAMP '2024-02-29 01:02:03.120456' ts, TO_TIMESTAMP_LTZ(1500, 3) ltz, ARRAY[1, NULL] ar,
                  MAP[7, ARRAY['x']] ma, CAST(ROW(1, CAST(NULL AS STRING)) AS ROW<a INT, b STRING>) ro, CAST(NULL AS INT) nu""");
        table.execute().print();
        Row row = table.execute().collect().next();
        for (int i = 0; i < row.getArity(); i++) {
            System.out.println(row.getField(i) == null ? null : row.getField(i).getClass().getSimpleName() + " " + Row.of(row.getField(i)));
        }
        tables.executeSql("SELECT COLLECT(shop) c FROM orders WHERE shop = 'ab'").print();
        tables.executeSql("SELECT id FROM orders WHERE id < 0").print();
    }
}
