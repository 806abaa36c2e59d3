package stream;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import org.apache.flink.api.common.serialization.SimpleStringEncoder;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.file.sink.FileSink;
import org.apache.flink.core.fs.Path;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.datastream.KeyedStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.sink.filesystem.rollingpolicies.OnCheckpointRollingPolicy;

/**
 * Runs small DataStream programs as one job. Each line of its output is "CASE: RECORD". The arguments are
 * NAME=VALUE: cases (a regular expression), graphs (FIRST-LAST), backend, out (a folder, instead of printing) and gate.
 */
@SuppressWarnings("deprecation")
public final class Cases {
    /** The results of these do not change when the job restarts or is rescaled. */
    static final String RESTARTABLE = "restartable.";

    final StreamExecutionEnvironment env;
    private final Gate gate;
    private final Map<String, DataStream<Event>> sources = new HashMap<>();
    private final Map<String, Function<Cases, DataStream<?>>> all = new TreeMap<>();

    private Cases(StreamExecutionEnvironment env, Gate gate) {
        this.env = env;
        this.gate = gate;
    }

    public static void main(String[] words) throws Exception {
        Map<String, String> arguments = new HashMap<>();
        for (String word : words) {
            arguments.put(word.substring(0, word.indexOf('=')), word.substring(word.indexOf('=') + 1));
        }
        Configuration configuration = new Configuration();
        if (arguments.containsKey("gate")) {
            configuration = Configuration.fromMap(Map.of("execution.checkpointing.interval", "300 ms", "restart-strategy.type", "fixed-delay",
                    "restart-strategy.fixed-delay.attempts", "20", "restart-strategy.fixed-delay.delay", "50 ms"));
        }
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment(configuration);
        env.getConfig().setGlobalJobParameters(Configuration.fromMap(Map.of("greeting", "hello")));
        if (arguments.getOrDefault("backend", "").equals("rocksdb")) {
            Legacy.chooseRocksDb(env);
        }
        Cases cases = new Cases(env, new Gate(arguments.get("gate")));
        Basics.addTo(cases);
        States.addTo(cases);
        Windows.addTo(cases);
        Joins.addTo(cases);
        Graphs.addTo(cases, arguments.getOrDefault("graphs", "1-0"));
        if (arguments.getOrDefault("cases", "").startsWith("mixed")) {
            Tables.addTo(cases);
        }
        cases.write(arguments.getOrDefault("cases", ".*"), arguments.get("out"));
        env.execute("cases");
    }

    private void write(String pattern, String folder) {
        List<DataStream<String>> results = new ArrayList<>();
        all.forEach((name, program) -> {
            if (name.matches(pattern)) {
                results.add(program.apply(this).map(record -> name + ": " + record, Types.STRING));
            }
        });
        @SuppressWarnings("unchecked")
        DataStream<String> lines = results.stream().reduce((a, b) -> a.union(b)).orElseThrow();
        if (folder == null) {
            lines.print().setParallelism(1);
        } else {
            lines.sinkTo(FileSink.forRowFormat(new Path(folder), new SimpleStringEncoder<String>())
                    .withRollingPolicy(OnCheckpointRollingPolicy.build()).build());
        }
    }

    void add(String name, Function<Cases, DataStream<?>> program) {
        all.put(name, program);
    }

    void addRestartable(String name, Function<Cases, DataStream<?>> program) {
        add(RESTARTABLE + name, program);
    }

    DataStream<Event> events(int seed, boolean hasLateEvents) {
        return sources.computeIfAbsent(seed + " " + hasLateEvents, key -> env.addSource(new Events(seed, hasLateEvents, gate), "events " + key));
    }

    /** The events of each key keep their order. */
    KeyedStream<Event, String> keyed() {
        return events(1, false).keyBy(event -> event.key);
    }

    KeyedStream<Event, String> keyedWithLateEvents() {
        return events(2, true).keyBy(event -> event.key);
    }
}
