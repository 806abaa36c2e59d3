package weir.host;

import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;
import org.apache.flink.table.types.DataType;
import org.apache.flink.table.types.logical.LogicalTypeRoot;
import org.apache.flink.table.types.logical.utils.LogicalTypeChecks;

/**
 * Runs one call of a function for one task. There is a subclass for each kind of function. Making a
 * runner checks the call, and runs none of the user's methods but those about types.
 */
abstract class Runner {
    static final int DETERMINISTIC = 1;
    static final int MERGES = 2;
    static final int RETRACTS = 4;
    private static final int HAS_TRAITS = 32;
    private static final int TRAIT_RAW_RESULT = 6;

    /** A call stops early when its results have this size, so that they fit into a frame. */
    static final int RESULT_BYTES_MAX = 8 << 20;

    final Binding binding;
    /** The row of the present request that is being worked on, for the frame FAILED. */
    int row = Frames.NONE;
    /** When the present request began. Time that it has waited for the engine moves this forward. */
    long startNs;
    private TaskContext context;

    /** What the protocol's {@code description} says beyond the parameters. A map is a name, a sort and two types. */
    record Description(int kind, int flags, SqlType result, List<SqlType.Field> state, List<MapState> maps, long ttlMs) {
        Description(int kind, SqlType result) {
            this(kind, 0, result, List.of(), List.of(), 0);
        }
    }

    record MapState(String name, int sort, SqlType key, SqlType value) {}

    Runner(Binding binding) {
        this.binding = binding;
    }

    static Runner of(Binding binding, Frames frames) throws ReflectiveOperationException {
        Runner runner = switch (binding.function.getKind()) {
            case SCALAR -> new ScalarRunner(binding);
            case TABLE -> new TableRunner(binding, frames);
            case AGGREGATE -> new AggregateRunner(binding);
            case ASYNC_SCALAR, ASYNC_TABLE -> new AsyncRunner(binding, frames);
            default -> TableApi.otherRunner(binding, frames);
        };
        if (runner == null) {
            throw new Refusal("%s is a function of the kind %s, which Weir does not run in Java", binding.call.className(),
                    binding.function.getKind());
        }
        return runner;
    }

    abstract Description describe();

    /** Serves a request whose handle has been read, and writes the payload of DONE. */
    abstract void serve(In request, Out answer) throws Throwable;

    List<SqlType.Field> parameters() {
        return binding.parameters();
    }

    final void writeDescription(Out out) {
        Description description = describe();
        boolean returnsRaw = LogicalTypeChecks.hasNested(binding.result.getLogicalType(), type -> type.is(LogicalTypeRoot.RAW));
        out.u8(description.kind).i32(description.flags | (returnsRaw ? HAS_TRAITS : 0) | (binding.function.isDeterministic() ? DETERMINISTIC : 0));
        List<SqlType.Field> parameters = parameters();
        out.i32(parameters.size());
        parameters.forEach(parameter -> parameter.write(out));
        description.result.write(out);
        out.i32(description.state.size());
        for (SqlType.Field field : description.state) {
            field.write(out);
            out.u8(0);
        }
        out.i32(description.maps.size());
        for (MapState map : description.maps) {
            map.key.write(out.text(map.name).u8(map.sort));
            map.value.write(out);
        }
        out.i64(description.ttlMs).text(binding.call.className());
        if (returnsRaw) {
            out.i32(1).u8(TRAIT_RAW_RESULT).text("").i32(0);
        }
    }

    void open(TaskContext taskContext) throws Exception {
        context = taskContext;
        binding.function.open(context);
    }

    final void close() throws Exception {
        context.logMetrics();
        binding.function.close();
    }

    /** False once the present request should stop. At least one row is always done. */
    final boolean mayGoOn(int done) {
        return done == 0 || Clock.hasTime(startNs);
    }

    /** Sends MORE or READ. The wait for the answer does not count as the function's time. */
    final In ask(Frames frames, int kind, Out frame) {
        long usedNs = System.nanoTime() - startNs;
        In answer = frames.ask(kind, frame);
        startNs = Clock.start() - usedNs;
        return answer;
    }

    final Out writeProgress(Out answer, int done) {
        row = Frames.NONE;
        return answer.i32(done).i64(System.nanoTime() - startNs);
    }

    /** The type of a scalar result, which is NOT NULL if the function says so and Weir cannot make it NULL. */
    final SqlType resultType(Codec codec) {
        return codec.type().withNotNull(!binding.result.getLogicalType().isNullable() && codec.type().id() != SqlType.DECIMAL);
    }

    /** A column for each argument, in the order of the call. */
    final Column[] argumentColumns() {
        Column[] columns = new Column[binding.call.arguments().size()];
        for (int i = 0; i < binding.arguments.size(); i++) {
            if (binding.arguments.get(i) != null) {
                columns[binding.positionInCall(i)] = new Column(Codec.of(binding.view.types().get(i)));
            }
        }
        return columns;
    }

    /**
     * The method that Flink would call, as a handle that takes the leading values and then the number
     * of a row, whose arguments it reads from the columns. Null if the function has no such method.
     */
    final MethodHandle findMethod(String name, Column[] columns, Class<?>... leading) throws ReflectiveOperationException {
        Class<?>[] classes = parameterClasses(leading);
        MethodHandle method = Overloads.find(binding.function, name, classes);
        if (method == null) {
            return null;
        }
        MethodHandle get = MethodHandles.lookup().findVirtual(Column.class, "get", MethodType.methodType(Object.class, Codec.Reader.class, int.class));
        int[] order = new int[classes.length];
        for (int i = 0; i < classes.length; i++) {
            order[i] = Math.min(i, leading.length);
            if (i >= leading.length) {
                int position = binding.positionInCall(i - leading.length);
                MethodHandle read = position < 0 ? MethodHandles.empty(MethodType.methodType(classes[i], int.class))
                        : MethodHandles.insertArguments(get, 0, columns[position], columns[position].codec.reader());
                method = MethodHandles.filterArguments(method, i, read.asType(MethodType.methodType(classes[i], int.class)));
            }
        }
        return MethodHandles.permuteArguments(method, MethodType.methodType(method.type().returnType(), leading).appendParameterTypes(int.class), order);
    }

    /** Like {@link #findMethod}, for a method that must exist. */
    final MethodHandle requireMethod(String name, Column[] columns, Class<?>... leading) throws ReflectiveOperationException {
        MethodHandle method = findMethod(name, columns, leading);
        if (method == null) {
            throw noMethod(name, parameterClasses(leading));
        }
        return method;
    }

    final Refusal noMethod(String name, Class<?>[] classes) {
        return new Refusal("the class %s has no public method %s(%s), which its declared types ask for", binding.call.className(), name,
                Arrays.stream(classes).map(Class::getTypeName).collect(Collectors.joining(", ")));
    }

    private Class<?>[] parameterClasses(Class<?>[] leading) {
        List<Class<?>> classes = new ArrayList<>(List.of(leading));
        binding.view.types().stream().map(DataType::getConversionClass).forEach(classes::add);
        return classes.toArray(new Class<?>[0]);
    }
}
