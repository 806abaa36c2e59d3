import static org.apache.flink.table.api.Expressions.$;

import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.table.functions.ScalarFunction;
import org.apache.flink.types.Row;

@SuppressWarnings("deprecation")
public final class Attached {
    public static final class Twice extends ScalarFunction {
        public String eval(String text) {
            return text + text;
        }
    }

    public static void main(String[] args) throws Exception {
        Mixes mix = new Mixes();
        mix.tables.executeSql("CREATE TABLE discarded (name STRING) WITH ('connector' = 'filesystem', 'format' = 'csv', 'path' = '"
                + Files.createTempDirectory(Path.of("").toAbsolutePath(), "out") + "')");
        mix.tables.createTemporarySystemFunction("twice", Twice.class);
        mix.tables.createTemporaryView("clicks", mix.clicks());
        mix.tables.executeSql("INSERT INTO discarded SELECT `user` FROM clicks WHERE `count` = 1").await();
        DataStream<Row> shared = mix.tables.toDataStream(mix.tables.sqlQuery("SELECT twice(`user`), RAND() < 2 FROM clicks WHERE `count` = 2"));
        shared.print();
        mix.tables.createStatementSet().addInsert("discarded", mix.tables.fromDataStream(shared).as("name").select($("name")))
                .addInsertSql("INSERT INTO discarded VALUES ('constant')").attachAsDataStream();
        mix.env.execute();
        mix.tables.createStatementSet().addInsertSql("INSERT INTO discarded VALUES ('alone')").attachAsDataStream();
        mix.env.execute();
        mix.showFinal(mix.tables.from("discarded"));
    }
}
