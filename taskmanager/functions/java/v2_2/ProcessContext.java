package weir.host;

import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.LongFunction;
import java.util.function.ToLongFunction;
import org.apache.flink.table.connector.ChangelogMode;
import org.apache.flink.table.functions.ProcessTableFunction;
import org.apache.flink.table.functions.TableSemantics;

/** The context of a process function's eval and onTimer. It collects the edits of timers for the answer. */
final class ProcessContext implements ProcessTableFunction.OnTimerContext {
    private static final int SET = 0;
    private static final int CANCEL = 1;
    private static final int CANCEL_ALL = 2;
    private static final int EVENT_TIME = 1;

    /** For each state entry, whether the present call has asked to clear it. */
    final boolean[] cleared;
    int key;
    long watermark;
    /** Null if the call in SQL names no time column. */
    Long time;
    /** Null in eval, and for a timer without a name. */
    String timer;

    private final Binding binding;
    private final ProcessState state;
    private final boolean hasTimers;
    private final Out edits = new Out();
    private int editCount;
    /** For each key, the earliest timer that the present request has set, even if it was cancelled later. */
    private final Map<Integer, Long> firstTimers = new HashMap<>();

    ProcessContext(Binding binding, ProcessState state, boolean hasTimers) {
        this.binding = binding;
        this.state = state;
        this.hasTimers = hasTimers;
        cleared = new boolean[binding.states.size()];
    }

    void drainTimersTo(Out answer) {
        answer.i32(editCount).raw(edits);
        edits.clear();
        editCount = 0;
        firstTimers.clear();
    }

    boolean hasSetTimerBefore(int ofKey, long at) {
        return firstTimers.getOrDefault(ofKey, at) < at;
    }

    @Override
    @SuppressWarnings("unchecked")
    public <T> ProcessTableFunction.TimeContext<T> timeContext(Class<T> as) {
        Times<?> times;
        if (as == Long.class) {
            times = new Times<Long>(millis -> millis, millis -> millis);
        } else if (as == Instant.class) {
            times = new Times<>(Instant::ofEpochMilli, Instant::toEpochMilli);
        } else if (as == LocalDateTime.class) {
            times = new Times<>(millis -> LocalDateTime.ofInstant(Instant.ofEpochMilli(millis), ZoneOffset.UTC),
                    local -> local.toInstant(ZoneOffset.UTC).toEpochMilli());
        } else {
            throw new Refusal("timeContext takes Long, Instant or LocalDateTime, and not %s", as.getName());
        }
        return (ProcessTableFunction.TimeContext<T>) times;
    }

    @Override
    public TableSemantics tableSemanticsFor(String name) {
        List<String> names = binding.declared().stream().map(Binding.Parameter::name).toList();
        if (!names.contains(name) || binding.view.getTableSemantics(names.indexOf(name)).isEmpty()) {
            throw new Refusal("it has no table argument named %s", name);
        }
        return binding.view.getTableSemantics(names.indexOf(name)).orElseThrow();
    }

    @Override
    public void clearState(String name) {
        if (state.indexOf(name) < 0) {
            throw new Refusal("it has no state named %s, only %s", name, binding.states.keySet());
        }
        cleared[state.indexOf(name)] = true;
    }

    @Override
    public void clearAllState() {
        Arrays.fill(cleared, true);
    }

    @Override
    public void clearAllTimers() {
        edit(CANCEL_ALL, null, 0);
    }

    @Override
    public void clearAll() {
        clearAllState();
        clearAllTimers();
    }

    @Override
    public ChangelogMode getChangelogMode() {
        return ChangelogMode.insertOnly();
    }

    @Override
    public String currentTimer() {
        return timer;
    }

    private void edit(int action, String name, long at) {
        if (action == SET && !hasTimers) {
            throw new Refusal("it sets a timer, which needs a table with set semantics and a method onTimer");
        }
        if (name != null && name.isEmpty()) {
            throw new Refusal("the name of a timer must not be empty");
        }
        // Flink ignores a timer whose time the watermark has reached.
        if (hasTimers && (action != SET || at > watermark)) {
            edits.i32(key).u8(action).text(name == null ? "" : name).i64(at).u8(EVENT_TIME);
            editCount++;
            if (action == SET) {
                firstTimers.merge(key, at, Math::min);
            }
        }
    }

    private final class Times<T> implements ProcessTableFunction.TimeContext<T> {
        private final LongFunction<T> fromMillis;
        private final ToLongFunction<T> toMillis;

        Times(LongFunction<T> fromMillis, ToLongFunction<T> toMillis) {
            this.fromMillis = fromMillis;
            this.toMillis = toMillis;
        }

        @Override
        public T time() {
            return time == null ? null : fromMillis.apply(time);
        }

        @Override
        public T currentWatermark() {
            return watermark == Long.MIN_VALUE ? null : fromMillis.apply(watermark);
        }

        @Override
        public void registerOnTime(String name, T at) {
            edit(SET, Objects.requireNonNull(name, "the timer's name"), toMillis.applyAsLong(at));
        }

        @Override
        public void registerOnTime(T at) {
            edit(SET, null, toMillis.applyAsLong(at));
        }

        @Override
        public void clearTimer(String name) {
            edit(CANCEL, Objects.requireNonNull(name, "the timer's name"), 0);
        }

        @Override
        public void clearTimer(T at) {
            edit(CANCEL, null, toMillis.applyAsLong(at));
        }

        @Override
        public void clearAllTimers() {
            ProcessContext.this.clearAllTimers();
        }
    }
}
