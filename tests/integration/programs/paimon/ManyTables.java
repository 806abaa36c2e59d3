package paimon;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.sink.v2.DiscardingSink;
import org.apache.flink.streaming.api.functions.source.SourceFunction;
import org.apache.paimon.catalog.CatalogContext;
import org.apache.paimon.catalog.CatalogFactory;
import org.apache.paimon.flink.sink.cdc.CdcMultiplexRecord;
import org.apache.paimon.flink.sink.cdc.CdcRecord;
import org.apache.paimon.flink.sink.cdc.FlinkCdcMultiTableSink;
import org.apache.paimon.fs.Path;
import org.apache.paimon.types.RowKind;

/**
 * Writes 100 new rows to each of two tables through one committer, whose input then ends while the job goes on. The committer opens
 * the table `even` at its start, and `odd` when it needs it. Arguments: the warehouse, and the number of the run.
 */
public final class ManyTables {
    private ManyTables() {}

    public static void main(String[] arguments) throws Exception {
        String warehouse = arguments[0];
        long first = 200 * Long.parseLong(arguments[1]);
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment();
        env.setParallelism(1).enableCheckpointing(3_600_000);
        DataStream<CdcMultiplexRecord> records = env.fromSequence(first, first + 199).uid("from " + first).map(ManyTables::recordOf).uid("records");
        new FlinkCdcMultiTableSink(() -> CatalogFactory.createCatalog(CatalogContext.create(new Path(warehouse))), 1, null
                /* since 1.3 */, 1, null, "tables", true, new org.apache.paimon.flink.sink.TableFilter("default", List.of(), List.of(), List.of(), "even", null)
        ).sinkFrom(records);
        env.addSource(new Endless()).uid("endless").sinkTo(new DiscardingSink<>());
        env.execute();
    }

    private static CdcMultiplexRecord recordOf(long n) {
        return new CdcMultiplexRecord("default", n % 2 == 0 ? "even" : "odd", new CdcRecord(RowKind.INSERT, new HashMap<>(Map.of("k", String.valueOf(n)))));
    }

    private static final class Endless implements SourceFunction<Long> {
        private volatile boolean isCancelled;

        @Override
        public void run(SourceContext<Long> context) throws InterruptedException {
            while (!isCancelled) {
                Thread.sleep(100);
            }
        }

        @Override
        public void cancel() {
            isCancelled = true;
        }
    }
}
