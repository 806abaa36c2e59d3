import static org.apache.flink.table.api.Expressions.$;

import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.java.tuple.Tuple2;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.table.api.DataTypes;
import org.apache.flink.table.api.Table;

@SuppressWarnings("deprecation")
public final class RoundTrips {
    public static void main(String[] args) throws Exception {
        Mixes mix = new Mixes();
        Table clicks = mix.tables.fromDataStream(mix.clicks());
        mix.tables.createTemporaryView("clicks", clicks);
        Table some = mix.tables.sqlQuery("SELECT * FROM clicks WHERE `count` > 4");
        some.printSchema();
        Mixes.show(mix.tables.toDataStream(some, Mixes.Click.class));
        Table words = mix.tables.fromDataStream(mix.env.fromElements("a", "ü")).as("word");
        Mixes.show(mix.tables.toDataStream(words.select($("word").upperCase()), DataTypes.STRING()));
        DataStream<Tuple2<String, Long>> pairs = mix.tables.toDataStream(some)
                .map(row -> Tuple2.of(row.<String>getFieldAs("user"), row.<Long>getFieldAs("at")), Types.TUPLE(Types.STRING, Types.LONG));
        mix.tables.sqlQuery("SELECT f0, f1 / 1000 AS s FROM " + mix.tables.fromDataStream(pairs)).execute().print();
    }
}
