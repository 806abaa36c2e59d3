package stream;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.StreamSupport;
import org.apache.flink.api.common.state.ValueState;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.cep.CEP;
import org.apache.flink.cep.pattern.Pattern;
import org.apache.flink.cep.pattern.conditions.SimpleCondition;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.datastream.SingleOutputStreamOperator;
import org.apache.flink.streaming.api.functions.windowing.ProcessWindowFunction;
import org.apache.flink.streaming.api.windowing.assigners.EventTimeSessionWindows;
import org.apache.flink.streaming.api.windowing.assigners.GlobalWindows;
import org.apache.flink.streaming.api.windowing.assigners.SlidingEventTimeWindows;
import org.apache.flink.streaming.api.windowing.assigners.TumblingEventTimeWindows;
import org.apache.flink.streaming.api.windowing.evictors.CountEvictor;
import org.apache.flink.streaming.api.windowing.evictors.TimeEvictor;
import org.apache.flink.streaming.api.windowing.triggers.ContinuousEventTimeTrigger;
import org.apache.flink.streaming.api.windowing.triggers.CountTrigger;
import org.apache.flink.streaming.api.windowing.triggers.DeltaTrigger;
import org.apache.flink.streaming.api.windowing.triggers.PurgingTrigger;
import org.apache.flink.streaming.api.windowing.windows.TimeWindow;
import org.apache.flink.util.Collector;
import org.apache.flink.util.OutputTag;

/** Assigners, triggers, evictors, lateness and patterns. */
@SuppressWarnings("unchecked")
final class Windows {
    private static final Duration SIZE = Duration.ofSeconds(3);
    private static final OutputTag<Event> LATE = new OutputTag<>("late", Types.POJO(Event.class));

    private Windows() {}

    static void addTo(Cases cases) {
        cases.addRestartable("tumbling", c -> c.keyed().window(TumblingEventTimeWindows.of(SIZE)).process(new Listing()));
        cases.addRestartable("tumbling-with-offset", c -> c.keyed().window(TumblingEventTimeWindows.of(SIZE, Duration.ofMillis(700))).sum("value"));
        cases.addRestartable("sliding", c -> c.keyed().window(SlidingEventTimeWindows.of(SIZE.multipliedBy(3), SIZE)).aggregate(new States.Mean()));
        cases.addRestartable("sessions", c -> c.keyed().window(EventTimeSessionWindows.withGap(Duration.ofMillis(600))).process(new Listing()));
        cases.addRestartable("sessions-with-dynamic-gaps", c -> c.keyed()
                .window(EventTimeSessionWindows.withDynamicGap((Event event) -> 400 + event.value * 10L)).aggregate(new States.Mean()));
        cases.addRestartable("count", c -> c.keyed().countWindow(9).maxBy("value"));
        cases.addRestartable("sliding-count", c -> c.keyed().countWindow(20, 12).sum("value"));
        cases.addRestartable("all", c -> c.events(1, false).windowAll(TumblingEventTimeWindows.of(SIZE)).minBy("value"));
        cases.addRestartable("continuous-trigger", c -> c.keyed().window(TumblingEventTimeWindows.of(SIZE.multipliedBy(4)))
                .trigger(ContinuousEventTimeTrigger.of(SIZE)).sum("value"));
        cases.addRestartable("purging-trigger", c -> c.keyed().window(TumblingEventTimeWindows.of(SIZE))
                .trigger(PurgingTrigger.of(CountTrigger.of(6))).process(new Listing()));
        cases.addRestartable("delta-trigger", c -> c.keyed().window(GlobalWindows.create()).evictor(TimeEvictor.of(SIZE))
                .trigger(DeltaTrigger.of(70, (Event a, Event b) -> Math.abs(a.value - b.value),
                        Types.POJO(Event.class).createSerializer(c.env.getConfig().getSerializerConfig()))).sum("value"));
        cases.addRestartable("count-evictor", c -> c.keyed().window(TumblingEventTimeWindows.of(SIZE)).evictor(CountEvictor.of(2)).process(new Listing()));
        cases.addRestartable("window-state", c -> c.keyed().window(TumblingEventTimeWindows.of(SIZE)).process(new Numbered()));
        cases.addRestartable("window-of-windows", c -> c.keyed().window(TumblingEventTimeWindows.of(Duration.ofSeconds(1))).sum("value")
                .map(event -> event.value).windowAll(TumblingEventTimeWindows.of(SIZE)).reduce(Math::max));
        cases.addRestartable("dropped-late", c -> c.keyedWithLateEvents().window(TumblingEventTimeWindows.of(SIZE)).process(new Listing()));
        cases.addRestartable("allowed-lateness", Windows::lateness);
        cases.addRestartable("late-sessions", c -> c.keyedWithLateEvents().window(EventTimeSessionWindows.withGap(Duration.ofMillis(700)))
                .allowedLateness(SIZE).process(new Listing()));
        cases.addRestartable("pattern", Windows::pattern);
    }

    private static DataStream<?> lateness(Cases cases) {
        SingleOutputStreamOperator<String> windows = cases.keyedWithLateEvents().window(TumblingEventTimeWindows.of(Duration.ofSeconds(2)))
                .allowedLateness(Duration.ofMillis(700)).sideOutputLateData(LATE).process(new Listing());
        return windows.union(windows.getSideOutput(LATE).map(event -> "late " + event));
    }

    private static DataStream<?> pattern(Cases cases) {
        Pattern<Event, Event> pattern = Pattern.<Event>begin("low").where(SimpleCondition.of(event -> event.value < 15))
                .followedBy("high").where(SimpleCondition.of(event -> event.value > 60)).times(2).within(SIZE);
        return CEP.pattern(cases.keyed(), pattern).select((Map<String, List<Event>> match) -> match.get("low") + " " + match.get("high"), Types.STRING);
    }

    static final class Listing extends ProcessWindowFunction<Event, String, String, TimeWindow> {
        @Override
        public void process(String key, Context context, Iterable<Event> events, Collector<String> out) {
            List<Integer> values = StreamSupport.stream(events.spliterator(), false).map(event -> event.value).sorted().toList();
            out.collect(key + " " + context.window().getStart() + "-" + context.window().getEnd() + " " + values);
        }
    }

    static final class Numbered extends ProcessWindowFunction<Event, String, String, TimeWindow> {
        @Override
        public void process(String key, Context context, Iterable<Event> events, Collector<String> out) throws Exception {
            ValueState<Integer> count = context.globalState().getState(new ValueStateDescriptor<>("count", Types.INT));
            count.update(count.value() == null ? 1 : count.value() + 1);
            out.collect(key + " has window " + count.value() + " at " + context.window().getStart());
        }
    }
}
