import static org.apache.flink.table.api.Expressions.$;

import org.apache.flink.table.api.DataTypes;
import org.apache.flink.table.api.Schema;
import org.apache.flink.table.api.Table;
import org.apache.flink.table.connector.ChangelogMode;
import org.apache.flink.types.Row;
import org.apache.flink.types.RowKind;

@SuppressWarnings("deprecation")
public final class WrongConversions {
    private static void attempt(String name, Runnable mistake) {
        try {
            mistake.run();
            System.out.println(name + ": accepted");
        } catch (RuntimeException refusal) {
            System.out.println(name + ": refused");
            System.err.println(refusal.getMessage());
        }
    }

    public static void main(String[] args) throws Exception {
        Mixes mix = new Mixes();
        Table clicks = mix.tables.fromDataStream(mix.clicks());
        attempt("updates", () -> mix.tables.toDataStream(clicks.select($("count").sum())));
        attempt("width", () -> mix.tables.toDataStream(clicks.select($("user")), Mixes.Click.class));
        attempt("type", () -> mix.tables.toDataStream(clicks.select($("user")), DataTypes.INT()));
        attempt("no key", () -> mix.tables.fromChangelogStream(mix.env.fromElements(Row.of(1)), Schema.newBuilder().build(), ChangelogMode.upsert())
                .execute());
        attempt("no timestamp", () -> mix.tables.fromDataStream(mix.clicks(), Mixes.withRowtime()).execute().collect().next());
        attempt("a delete", () -> mix.tables.fromDataStream(mix.env.fromElements(Row.ofKind(RowKind.DELETE, 1))).execute().collect().next());
    }
}
