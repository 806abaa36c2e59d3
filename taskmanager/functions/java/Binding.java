package weir.host;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.apache.flink.table.types.logical.utils.LogicalTypeCasts.supportsAvoidingCast;

import java.lang.reflect.Method;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.flink.table.api.DataTypes;
import org.apache.flink.table.api.ValidationException;
import org.apache.flink.table.functions.FunctionKind;
import org.apache.flink.table.functions.SpecializedFunction;
import org.apache.flink.table.functions.UserDefinedFunction;
import org.apache.flink.table.types.DataType;
import org.apache.flink.table.types.extraction.DataTypeExtractor;
import org.apache.flink.table.types.inference.CallContext;
import org.apache.flink.table.types.inference.TypeInference;
import org.apache.flink.table.types.inference.TypeInferenceUtil;
import org.apache.flink.table.types.logical.CharType;
import org.apache.flink.table.types.logical.LogicalType;
import org.apache.flink.table.types.logical.LogicalTypeRoot;
import org.apache.flink.table.types.logical.utils.LogicalTypeChecks;

/**
 * An instance of a function together with the types of one call. Flink's own classes infer the
 * types. This class gives them the arguments as Flink's planner would, which needs some care, since
 * Weir's types do not tell a POJO's class, a RAW type, or that the parts of a value are NOT NULL.
 */
final class Binding {
    final Call call;
    final UserDefinedFunction function;
    final TypeInference inference;
    /** The arguments in the order of the function's parameters. One that the call leaves out is null. */
    final List<Call.Argument> arguments;
    /** The call with the type and the Java class of each parameter. */
    final CallView view;
    final DataType result;
    final Map<String, State> states;
    /** For each parameter, the type to which the engine casts its argument. */
    private final List<SqlType> casts = new ArrayList<>();

    /** A parameter that the function declares. The type is null if it takes any table. */
    record Parameter(String name, DataType type, boolean isOptional) {
        DataType typeOr(DataType otherwise) {
            return type != null ? type : otherwise;
        }
    }

    /** An accumulator, or a state entry of a process function. The time to live is null if it has none. */
    record State(DataType type, Duration timeToLive) {}

    private Binding(Call call, UserDefinedFunction function) {
        this.call = call;
        this.function = function;
        inference = function.getTypeInference(new TypeFactory(call.loader()));
        arguments = inParameterOrder();
        CallView given = firstThatFits();

        // Flink's planner inserts the casts, and its code generator then infers the types once more.
        List<DataType> expected = TableApi.castArguments(inference, given).getArgumentDataTypes();
        List<DataType> afterCasts = new ArrayList<>();
        for (int i = 0; i < arguments.size(); i++) {
            LogicalType from = given.types().get(i).getLogicalType();
            LogicalType to = expected.get(i).getLogicalType();
            boolean stays = !from.is(LogicalTypeRoot.NULL) && supportsAvoidingCast(from, to);
            afterCasts.add(stays ? given.types().get(i) : DataTypes.of(to.copy(to.is(LogicalTypeRoot.NULL) || from.isNullable())));
            casts.add(stays && arguments.get(i) != null ? arguments.get(i).type().withNotNull(false) : SqlType.of(to));
        }
        CallContext cast = TableApi.castArguments(inference, given.with(afterCasts));
        view = given.with(cast.getArgumentDataTypes());
        result = TypeInferenceUtil.inferOutputType(cast, inference.getOutputTypeStrategy());
        states = TableApi.states(inference, cast);
    }

    static Binding of(Call call) throws Exception {
        if (!call.request().isEmpty()) {
            return new Binding(call.withOnlyKeys(), HostedTables.lookup(call));
        }
        if (call.declaresTypes()) {
            throw new Refusal("a Java function has the types of its class; leave out the parameters and RETURNS");
        }
        UserDefinedFunction function = Instances.create(call);
        if (function instanceof SpecializedFunction) {
            throw new Refusal("%s is a SpecializedFunction, which Weir does not run", call.className());
        }
        if (function.getKind() == FunctionKind.TABLE_AGGREGATE) {
            throw new Refusal("%s is a TableAggregateFunction, which SQL cannot call", call.className());
        }
        return new Binding(call, function);
    }

    /** The parameters of the description, in the order of the call. */
    List<SqlType.Field> parameters() {
        SqlType.Field[] parameters = new SqlType.Field[call.arguments().size()];
        for (int i = 0; i < arguments.size(); i++) {
            if (arguments.get(i) != null) {
                // A bare NULL that stays without a type still needs a column to travel in.
                SqlType type = casts.get(i).id() == SqlType.NULL ? SqlType.plain(SqlType.BOOLEAN) : casts.get(i);
                String name = declared().isEmpty() ? "arg" + i : declared().get(i).name();
                parameters[positionInCall(i)] = new SqlType.Field(name, type);
            }
        }
        return List.of(parameters);
    }

    /** Where the call has the argument of a parameter, or -1 if it leaves it out. */
    int positionInCall(int parameter) {
        for (int i = 0; i < call.arguments().size(); i++) {
            if (call.arguments().get(i) == arguments.get(parameter)) {
                return i;
            }
        }
        return -1;
    }

    /** The parameters by name. Flink knows them only for a function without overloads and varargs. */
    List<Parameter> declared() {
        return TableApi.parameters(inference);
    }

    private List<Call.Argument> inParameterOrder() {
        List<Call.Argument> given = call.arguments();
        boolean hasNames = given.stream().anyMatch(argument -> !argument.name().isEmpty());
        if (!hasNames && given.size() >= declared().size()) {
            return given;
        }
        if (declared().isEmpty()) {
            throw new Refusal("its arguments cannot be given by name, since it has overloads or varargs");
        }
        List<String> names = declared().stream().map(Parameter::name).toList();
        Call.Argument[] ordered = new Call.Argument[names.size()];
        for (int i = 0; i < given.size(); i++) {
            String name = given.get(i).name();
            int position = name.isEmpty() ? i : names.indexOf(name);
            if (position < 0 || position >= ordered.length || ordered[position] != null) {
                throw new Refusal("argument %s is unknown or given twice; the function is %s", name.isEmpty() ? i + 1 : name, signatures());
            }
            ordered[position] = given.get(i);
        }
        for (int i = 0; i < ordered.length; i++) {
            if (ordered[i] == null && !declared().get(i).isOptional()) {
                throw new Refusal("argument %s is missing; the function is %s", names.get(i), signatures());
            }
        }
        return Arrays.asList(ordered);
    }

    private String signatures() {
        return TypeInferenceUtil.generateSignature(inference, call.name(), function).replace("\n", " or ");
    }

    /** Tries what the arguments' types may have been in Flink, beginning with the plainest reading. */
    private CallView firstThatFits() {
        ValidationException first = null;
        for (int attempt = 0; attempt < 3; attempt++) {
            List<DataType> types = new ArrayList<>();
            for (int i = 0; i < arguments.size(); i++) {
                types.add(typeInFlink(i, attempt >= 1, attempt >= 2));
            }
            CallView given = new CallView(call, function, declared(), arguments, types);
            try {
                TableApi.castArguments(inference, given);
                return given;
            } catch (ValidationException e) {
                first = first == null ? e : first;
            }
        }
        List<String> types = call.arguments().stream().map(argument -> argument.type().toFlink(false).asSummaryString()).toList();
        String advice = signatures().contains("NOT NULL") ? " A primitive parameter takes only an argument that is NOT NULL." : "";
        throw new Refusal("it cannot be called with (%s), only as %s. %s%s", String.join(", ", types), signatures(), first.getMessage(), advice);
    }

    private DataType typeInFlink(int position, boolean partsNotNull, boolean bytesAreRaw) {
        Call.Argument argument = arguments.get(position);
        if (argument == null) {
            return declared().get(position).typeOr(DataTypes.NULL());
        }
        SqlType type = argument.type();
        if (argument.form() == Call.TABLE) {
            return DataTypes.of(type.withNotNull(true).toFlink(partsNotNull));
        }
        if (type.id() == SqlType.VARCHAR && argument.constant() != null) {
            int length = (int) new String(argument.constant(), UTF_8).codePoints().count();
            if (length == type.length() || length == 0 && type.length() == 1) {
                return DataTypes.of((length == 0 ? CharType.ofEmptyLiteral() : new CharType(length)).copy(false));
            }
        }
        LogicalType own = type.id() >= SqlType.ROW || bytesAreRaw ? ownClassWithShape(position, bytesAreRaw) : null;
        return DataTypes.of(own != null ? own.copy(!type.notNull()) : type.toFlink(partsNotNull));
    }

    /**
     * The type with a POJO or RAW in it that a method takes at this position, and whose values look in
     * Weir like the argument. The argument may be the result of another Java function. Null if none.
     */
    private LogicalType ownClassWithShape(int position, boolean bytesAreRaw) {
        Set<LogicalType> found = new LinkedHashSet<>();
        FunctionKind kind = function.getKind();
        int index = position + (kind == FunctionKind.SCALAR || kind == FunctionKind.TABLE ? 0 : 1);
        for (Method method : function.getClass().getMethods()) {
            if (!method.getName().equals(kind == FunctionKind.AGGREGATE ? "accumulate" : "eval") || method.isBridge()
                    || method.getParameterCount() != index - position + arguments.size()) {
                continue;
            }
            try {
                LogicalType type = DataTypeExtractor.extractFromMethodParameter(new TypeFactory(call.loader()), function.getClass(), method, index)
                        .getLogicalType();
                LogicalTypeRoot root = bytesAreRaw && !type.is(LogicalTypeRoot.STRUCTURED_TYPE) ? LogicalTypeRoot.RAW : LogicalTypeRoot.STRUCTURED_TYPE;
                if (LogicalTypeChecks.hasNested(type, part -> part.is(root)) && SqlType.of(type).hasShapeOf(arguments.get(position).type())) {
                    found.add(type.copy(true));
                }
            } catch (ValidationException | Refusal e) {
                // This parameter gets its type elsewhere, as from a FunctionHint.
            }
        }
        if (found.size() > 1) {
            throw new Refusal("argument %d fits %s alike, since Weir knows a value's fields but not its class; give these overloads "
                    + "functions of their own", position + 1, found);
        }
        return found.isEmpty() ? null : found.iterator().next();
    }
}
