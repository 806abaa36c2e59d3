package weir.host;

import java.math.BigDecimal;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.apache.flink.table.api.DataTypes;
import org.apache.flink.table.catalog.DataTypeFactory;
import org.apache.flink.table.functions.FunctionDefinition;
import org.apache.flink.table.functions.FunctionKind;
import org.apache.flink.table.types.DataType;

/**
 * A call as Flink's type inference sees it. The arguments are in the order of the function's
 * parameters, and one that the call leaves out is null.
 */
record CallView(Call call, FunctionDefinition function, List<Binding.Parameter> declared, List<Call.Argument> arguments, List<DataType> types)
        implements TableCall {
    CallView with(List<DataType> otherTypes) {
        return new CallView(call, function, declared, arguments, otherTypes);
    }

    @Override
    public DataTypeFactory getDataTypeFactory() {
        return new TypeFactory(call.loader());
    }

    @Override
    public FunctionDefinition getFunctionDefinition() {
        return function;
    }

    @Override
    public boolean isArgumentLiteral(int position) {
        return isArgumentNull(position) ? arguments.get(position) != null : arguments.get(position).form() == Call.CONSTANT;
    }

    @Override
    public boolean isArgumentNull(int position) {
        return arguments.get(position) == null || arguments.get(position).isNull();
    }

    @Override
    public <T> Optional<T> getArgumentValue(int position, Class<T> wanted) {
        if (isArgumentNull(position) || !isArgumentLiteral(position)) {
            return Optional.empty();
        }
        Call.Argument argument = arguments.get(position);
        DataType type = DataTypes.of(argument.type().toFlink(false));
        boolean converts = type.getLogicalType().supportsOutputConversion(wanted);
        Object value = Codec.of(converts ? type.bridgedTo(wanted) : type).read(argument.constant());
        if (value instanceof Number number && !wanted.isInstance(value)) {
            value = Arrays.<Object>asList(number.byteValue(), number.shortValue(), number.intValue(), number.longValue(),
                    number.floatValue(), number.doubleValue()).stream().filter(wanted::isInstance).findFirst()
                    .orElseGet(() -> new BigDecimal(number.toString()));
        }
        return Optional.of(value).filter(wanted::isInstance).map(wanted::cast);
    }

    @Override
    public String getName() {
        return call.name();
    }

    @Override
    public List<DataType> getArgumentDataTypes() {
        return types;
    }

    @Override
    public Optional<DataType> getOutputDataType() {
        return Optional.empty();
    }

    @Override
    public boolean isGroupedAggregation() {
        return function.getKind() == FunctionKind.AGGREGATE;
    }
}
