import static org.apache.flink.table.api.Expressions.array;
import static org.apache.flink.table.api.Expressions.map;
import static org.apache.flink.table.api.Expressions.row;

import java.math.BigDecimal;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import org.apache.flink.table.api.DataTypes;
import org.apache.flink.table.api.TableEnvironment;

public class Values {
    public static void main(String[] arguments) throws Exception {
        TableEnvironment tables = Shop.streaming();
        Shop.show(tables.fromValues(row(1, "a"), row(-2L, "it's ${var:x}"), row(3, (Object) null)));
        Shop.show(tables.fromValues(1.5, -2.0, 1e-7));
        Shop.show(tables.fromValues(
                DataTypes.ROW(DataTypes.FIELD("price", DataTypes.DECIMAL(10, 2)), DataTypes.FIELD("tags", DataTypes.ARRAY(DataTypes.STRING()))),
                row(new BigDecimal("1.5"), (Object) new String[] {"x", "yy"}), row(2, array("z"))));
        Shop.show(tables.fromValues(row(LocalDate.of(2024, 1, 2), LocalTime.of(3, 4, 5), LocalDateTime.of(2024, 1, 2, 3, 4, 0, 5_000_000),
                Instant.ofEpochMilli(1500), new byte[] {1, 2}, true, map("k", 1), row(1, "n"), (short) 4, 2.5f)));
    }
}
