package weir.host;

import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.apache.flink.table.functions.ChangelogFunction;
import org.apache.flink.table.functions.ProcessTableFunction;
import org.apache.flink.table.types.inference.StaticArgument;
import org.apache.flink.table.types.inference.StaticArgumentTrait;

/** Runs a ProcessTableFunction whose input and output are only inserted. */
final class ProcessRunner extends Runner {
    private static final int KIND = 4;
    private static final int STOPS_AT_TIMERS = 16;

    private final ProcessState state;
    private final ProcessContext context;
    private final Emitter emitter;
    /** The table arguments in the order of the call. */
    private final List<Table> tables = new ArrayList<>();
    /** The context, the state entries and the arguments. A table is null unless the row is its own. */
    private final Object[] slots;
    private final int firstArgument;
    /** Both take {@link #slots}. The second is null if the function has no such method. */
    private final MethodHandle eval;
    private final MethodHandle onTimer;
    private long lateRows;

    private record Table(int parameter, Struct struct, Column[] columns) {}

    private record Timer(String name, long time, int clock) {}

    @SuppressWarnings("unchecked")
    ProcessRunner(Binding binding, Frames frames) throws ReflectiveOperationException {
        super(binding);
        if (binding.function instanceof ChangelogFunction) {
            throw new Refusal("%s is a ChangelogFunction, but in Weir a process function only inserts rows", binding.call.className());
        }
        state = new ProcessState(this, frames);
        emitter = new Emitter(this, frames);
        boolean hasSets = addTables();
        List<Class<?>> classes = new ArrayList<>(List.of(ProcessTableFunction.OnTimerContext.class));
        classes.addAll(state.classes());
        firstArgument = classes.size();
        slots = new Object[firstArgument + binding.arguments.size()];
        onTimer = find("onTimer", classes);
        classes.set(0, ProcessTableFunction.Context.class);
        binding.view.types().forEach(type -> classes.add(type.getConversionClass()));
        eval = find("eval", classes);
        context = new ProcessContext(binding, state, hasSets && onTimer != null);
        slots[0] = context;
        ((ProcessTableFunction<Object>) binding.function).setCollector(emitter);
    }

    /** Checks the table arguments as Flink does, and returns true if they have set semantics. */
    private boolean addTables() {
        boolean hasSets = true;
        for (int i = 0; i < binding.declared().size(); i++) {
            StaticArgument declared = TableApi.staticArguments(binding.inference).get(i);
            Call.Argument given = binding.arguments.get(i);
            boolean isTable = given != null && given.form() == Call.TABLE;
            String problem = null;
            if (declared.is(StaticArgumentTrait.TABLE) != isTable) {
                problem = isTable ? "must not be a table" : "must be a table";
            } else if (!isTable) {
                continue;
            } else if (declared.is(StaticArgumentTrait.PASS_COLUMNS_THROUGH)) {
                problem = "has the trait PASS_COLUMNS_THROUGH, which Weir does not have; collect these columns in the function";
            } else if (declared.is(StaticArgumentTrait.REQUIRE_ON_TIME) && given.timeColumn().isEmpty()) {
                problem = "needs a time; add on_time => DESCRIPTOR(column) to the call";
            } else if (!declared.is(StaticArgumentTrait.SET_SEMANTIC_TABLE)) {
                hasSets = false;
                problem = given.keys().isEmpty() && binding.states.isEmpty() ? null : "has row semantics, so it can have neither PARTITION BY nor state";
            } else if (given.keys().isEmpty() && !declared.is(StaticArgumentTrait.OPTIONAL_PARTITION_BY)) {
                problem = "needs PARTITION BY";
            }
            if (problem != null) {
                throw new Refusal("its argument %s %s", declared.getName(), problem);
            }
            Struct struct = Struct.of(binding.view.types().get(i));
            tables.add(new Table(i, struct, Column.of(struct.fields)));
        }
        if (tables.isEmpty() || tables.size() > 1 && !hasSets) {
            throw new Refusal("a process function needs one table argument, or several with set semantics, and no overloads or varargs");
        }
        tables.sort((a, b) -> binding.positionInCall(a.parameter) - binding.positionInCall(b.parameter));
        return hasSets;
    }

    /** The first class is that of the context, which a method may leave out. Null if no method has the name. */
    private MethodHandle find(String name, List<Class<?>> classes) throws ReflectiveOperationException {
        if (Arrays.stream(binding.function.getClass().getMethods()).noneMatch(method -> method.getName().equals(name))) {
            return null;
        }
        Class<?>[] all = classes.toArray(new Class<?>[0]);
        MethodHandle method = Overloads.find(binding.function, name, all);
        if (method == null) {
            method = Overloads.find(binding.function, name, Arrays.copyOfRange(all, 1, all.length));
            if (method == null) {
                throw noMethod(name, all);
            }
            method = MethodHandles.dropArguments(method, 0, all[0]);
        }
        method = method.asType(MethodType.genericMethodType(all.length).changeReturnType(void.class));
        return MethodHandles.dropArguments(method, all.length, MethodType.genericMethodType(slots.length - all.length).parameterList())
                .asSpreader(Object[].class, slots.length);
    }

    /** Flink matches the columns of a table by position, and the engine by name. */
    @Override
    List<SqlType.Field> parameters() {
        List<SqlType.Field> parameters = new ArrayList<>(binding.parameters());
        for (Table table : tables) {
            int position = binding.positionInCall(table.parameter);
            List<SqlType.Field> given = binding.arguments.get(table.parameter).type().parts();
            SqlType.Field[] columns = new SqlType.Field[given.size()];
            Arrays.setAll(columns, i -> new SqlType.Field(given.get(i).name(), parameters.get(position).type().parts().get(i).type()));
            parameters.set(position, new SqlType.Field(parameters.get(position).name(), SqlType.row(List.of(columns))));
        }
        return parameters;
    }

    @Override
    Description describe() {
        List<Duration> lives = binding.states.values().stream().map(entry -> Objects.requireNonNullElse(entry.timeToLive(), Duration.ZERO))
                .distinct().toList();
        if (lives.size() > 1) {
            throw new Refusal("its state entries have different values of ttl, but in Weir all state of a key expires together");
        }
        return new Description(KIND, STOPS_AT_TIMERS, emitter.type(), state.fields, state.maps, lives.isEmpty() ? 0 : lives.get(0).toMillis());
    }

    @Override
    void open(TaskContext taskContext) throws Exception {
        for (int i = 0; i < binding.arguments.size(); i++) {
            Call.Argument argument = binding.arguments.get(i);
            if (argument != null && argument.form() == Call.CONSTANT) {
                slots[firstArgument + i] = Codec.of(binding.view.types().get(i)).read(argument.constant());
            }
        }
        super.open(taskContext);
    }

    @Override
    void serve(In request, Out answer) throws Throwable {
        context.watermark = request.i64();
        // A Java function sees neither the processing time nor its key.
        request.i64();
        request.skip(request.i32());
        state.load(request);
        startNs = Clock.start();
        emitter.begin();
        int done = request.kind == Frames.PROCESS ? process(request) : fire(request.list(in -> new Timer(in.text(), in.i64(), in.u8())));
        emitter.end(writeProgress(answer, done));
        state.write(answer);
        context.drainTimersTo(answer);
    }

    private int process(In request) throws Throwable {
        // The top bit says that the rows are ordered by time, and that timers must fire between them.
        int number = request.i32();
        Table table = tables.get(number & Integer.MAX_VALUE);
        int[] keys = request.ints();
        request.bytes();
        List<Long> times = request.list(In::i64);
        int count = Column.load(table.columns, request);
        context.timer = null;
        int done = 0;
        for (; done < count && mayGoOn(done); done++) {
            row = done;
            context.time = times.isEmpty() ? null : times.get(done);
            if (number < 0 && context.hasSetTimerBefore(keys[done], context.time)) {
                break;
            }
            if (context.time == null || context.time > context.watermark) {
                Object[] values = new Object[table.columns.length];
                for (int i = 0; i < values.length; i++) {
                    values[i] = table.columns[i].get(done);
                }
                slots[firstArgument + table.parameter] = table.struct.make(values);
                call(eval, keys[done]);
            } else if (Long.bitCount(++lateRows) == 1) {
                System.err.println(binding.call.name() + ": late rows are dropped, as in Flink; so far " + lateRows);
            }
        }
        slots[firstArgument + table.parameter] = null;
        return done;
    }

    private int fire(List<Timer> timers) throws Throwable {
        int done = 0;
        for (; done < timers.size() && mayGoOn(done); done++) {
            row = done;
            context.time = timers.get(done).time;
            context.timer = timers.get(done).name.isEmpty() ? null : timers.get(done).name;
            if (onTimer != null) {
                call(onTimer, done);
            }
        }
        return done;
    }

    private void call(MethodHandle method, int key) throws Throwable {
        context.key = key;
        state.lend(key, slots, 1);
        method.invokeExact(slots);
        state.takeBack(key, context.cleared);
    }
}
