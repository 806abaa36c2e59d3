package weir.host;

import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodType;
import java.util.Collections;
import java.util.List;
import org.apache.flink.table.functions.AggregateFunction;
import org.apache.flink.table.types.DataType;

/**
 * Runs an AggregateFunction. The fields of its accumulator are the fields of the state. A MapView or
 * ListView is such a field too, so it travels whole in every call.
 */
final class AggregateRunner extends Runner {
    private static final int KIND = 3;
    private static final MethodType ROW_METHOD = MethodType.methodType(void.class, Object.class, int.class);

    private final AggregateFunction<Object, Object> function;
    private final Column[] arguments;
    private final Struct struct;
    private final Column[] stateColumns;
    private final Column[] otherColumns;
    private final Rows states;
    private final Codec codec;
    private final Rows results;
    private final MethodHandle accumulate;
    /** These two are null if the function lacks them. */
    private final MethodHandle retract;
    private final MethodHandle merge;

    @SuppressWarnings("unchecked")
    AggregateRunner(Binding binding) throws ReflectiveOperationException {
        super(binding);
        function = (AggregateFunction<Object, Object>) binding.function;
        if (!function.getRequirements().isEmpty()) {
            throw new Refusal("%s has the requirements %s, which Weir cannot check", binding.call.className(), function.getRequirements());
        }
        if (binding.states.size() != 1) {
            throw new Refusal("the type inference of %s must declare one accumulator", binding.call.className());
        }
        DataType accumulator = binding.states.values().iterator().next().type();
        Class<?> accumulatorClass = accumulator.getConversionClass();
        arguments = argumentColumns();
        struct = Struct.around(accumulator, "value");
        stateColumns = Column.of(struct.fields);
        otherColumns = Column.of(struct.fields);
        states = new Rows(struct.fields);
        codec = Codec.of(binding.result);
        results = new Rows(codec);
        accumulate = requireMethod("accumulate", arguments, accumulatorClass).asType(ROW_METHOD);
        MethodHandle found = findMethod("retract", arguments, accumulatorClass);
        retract = found == null ? null : found.asType(ROW_METHOD);
        found = Overloads.find(function, "merge", accumulatorClass, Iterable.class);
        merge = found == null ? null : found.asType(MethodType.methodType(void.class, Object.class, Iterable.class));
    }

    @Override
    Description describe() {
        int flags = (merge != null ? MERGES : 0) | (retract != null ? RETRACTS : 0);
        return new Description(KIND, flags, codec.type(), struct.storedColumns(""), List.of(), 0);
    }

    @Override
    void serve(In request, Out answer) throws Throwable {
        byte[] exists = request.bytes();
        Column.load(stateColumns, request);
        startNs = Clock.start();
        if (request.kind == Frames.RESULT) {
            writeResults(exists, answer);
            return;
        }
        Object[] accumulators = new Object[exists.length];
        for (int state = 0; state < exists.length; state++) {
            accumulators[state] = exists[state] != 0 ? read(stateColumns, state) : null;
        }
        int[] stateOfRow = request.ints();
        int done = request.kind == Frames.ADD ? add(request, accumulators, stateOfRow) : merge(request, accumulators, stateOfRow);
        row = Frames.NONE;
        Out present = new Out();
        for (Object accumulator : accumulators) {
            present.flag(accumulator != null);
            states.add(accumulator != null ? struct.split(accumulator) : new Object[struct.fields.length]);
        }
        states.drainTo(writeProgress(answer, done).i32(present.size).raw(present));
        answer.i32(0).i32(0);
    }

    private int add(In request, Object[] accumulators, int[] stateOfRow) throws Throwable {
        byte[] retracted = request.bytes();
        int count = Column.load(arguments, request);
        int done = 0;
        for (; done < count && mayGoOn(done); done++) {
            row = done;
            Object accumulator = existing(accumulators, stateOfRow[done]);
            if (retracted.length == 0 || retracted[done] == 0) {
                accumulate.invokeExact(accumulator, done);
            } else {
                retract.invokeExact(accumulator, done);
            }
        }
        return done;
    }

    private int merge(In request, Object[] accumulators, int[] stateOfRow) throws Throwable {
        int count = Column.load(otherColumns, request);
        int done = 0;
        for (; done < count && mayGoOn(done); done++) {
            merge.invokeExact(existing(accumulators, stateOfRow[done]), (Iterable<?>) Collections.singletonList(read(otherColumns, done)));
        }
        return done;
    }

    private void writeResults(byte[] exists, Out answer) {
        int done = 0;
        for (; done < exists.length && mayGoOn(done) && results.bytes() < RESULT_BYTES_MAX; done++) {
            results.add(new Object[] {function.getValue(exists[done] != 0 ? read(stateColumns, done) : function.createAccumulator())});
        }
        results.drainTo(writeProgress(answer, done).i32(0));
    }

    private Object existing(Object[] accumulators, int state) {
        if (accumulators[state] == null) {
            accumulators[state] = function.createAccumulator();
        }
        return accumulators[state];
    }

    private Object read(Column[] columns, int state) {
        Object[] values = new Object[columns.length];
        for (int i = 0; i < values.length; i++) {
            values[i] = columns[i].getField(state);
        }
        return struct.make(values);
    }
}
