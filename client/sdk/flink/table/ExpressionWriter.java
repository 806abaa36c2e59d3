package weir.flink.table;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.apache.flink.table.api.OverWindowRange;
import org.apache.flink.table.expressions.CallExpression;
import org.apache.flink.table.expressions.FieldReferenceExpression;
import org.apache.flink.table.expressions.LocalReferenceExpression;
import org.apache.flink.table.expressions.ResolvedExpression;
import org.apache.flink.table.expressions.TableReferenceExpression;
import org.apache.flink.table.expressions.TypeLiteralExpression;
import org.apache.flink.table.expressions.ValueLiteralExpression;
import org.apache.flink.table.functions.BuiltInFunctionDefinition;
import org.apache.flink.table.functions.BuiltInFunctionDefinitions;
import org.apache.flink.table.functions.FunctionDefinition;
import org.apache.flink.table.functions.FunctionKind;
import org.apache.flink.table.types.logical.LogicalType;
import org.apache.flink.table.types.logical.LogicalTypeFamily;
import org.apache.flink.table.types.logical.LogicalTypeRoot;
import org.apache.flink.table.types.logical.utils.LogicalTypeChecks;

/**
 * Writes the expressions of the Table API as SQL. Flink knows the syntax of most built-in functions, so a
 * call is handed to it with its arguments already written. The rest it writes wrongly, or not at all.
 */
final class ExpressionWriter {
    private static final Map<FunctionDefinition, String> RENAMED = Map.of(
            BuiltInFunctionDefinitions.LOWERCASE, "LOWER",
            BuiltInFunctionDefinitions.UPPERCASE, "UPPER",
            BuiltInFunctionDefinitions.CURRENT_DATABASE, "CURRENT_DATABASE",
            BuiltInFunctionDefinitions.TO_TIMESTAMP_LTZ, "TO_TIMESTAMP_LTZ");

    private final SqlSession sql;
    private final QueryWriter queries;
    private final String qualifier;

    /** The qualifier is empty, or an alias with a dot, and precedes each column. */
    ExpressionWriter(SqlSession sql, QueryWriter queries, String qualifier) {
        this.sql = sql;
        this.queries = queries;
        this.qualifier = qualifier;
    }

    static boolean isCall(ResolvedExpression expression, FunctionDefinition function) {
        return expression instanceof CallExpression call && call.getFunctionDefinition() == function;
    }

    static ResolvedExpression withoutAlias(ResolvedExpression expression) {
        return isCall(expression, BuiltInFunctionDefinitions.AS) ? withoutAlias(expression.getResolvedChildren().get(0)) : expression;
    }

    /** The result can be the operand of any operator. */
    String write(ResolvedExpression expression) {
        if (expression instanceof FieldReferenceExpression field) {
            return qualifier + Names.quote(field.getName());
        }
        if (expression instanceof LocalReferenceExpression column) {
            return Names.quote(column.getName());
        }
        if (expression instanceof ValueLiteralExpression literal) {
            return Literals.of(literal);
        }
        if (expression instanceof TypeLiteralExpression type) {
            return SqlTypes.exact(type.getOutputDataType().getLogicalType());
        }
        if (expression instanceof SqlExpression text) {
            return "(" + text.text() + (text.text().contains("--") ? "\n)" : ")");
        }
        if (expression instanceof TableReferenceExpression table) {
            return queries.write(table.getQueryOperation());
        }
        if (expression instanceof CallExpression call) {
            return call.getFunctionDefinition() instanceof BuiltInFunctionDefinition ? builtIn(call) : userDefined(call, "");
        }
        throw Errors.unsupported("the expression " + expression.asSummaryString(), "write it with callSql");
    }

    String writeAll(List<ResolvedExpression> expressions) {
        return expressions.stream().map(this::write).collect(Collectors.joining(", "));
    }

    /** A key of Table.orderBy, which unlike SQL takes NULL for the greatest value. */
    String sortKey(ResolvedExpression key) {
        return order(key) + (isCall(key, BuiltInFunctionDefinitions.ORDER_DESC) ? " NULLS FIRST" : " NULLS LAST");
    }

    private String order(ResolvedExpression key) {
        boolean isDescending = isCall(key, BuiltInFunctionDefinitions.ORDER_DESC);
        boolean isMarked = isDescending || isCall(key, BuiltInFunctionDefinitions.ORDER_ASC);
        return write(isMarked ? key.getResolvedChildren().get(0) : key) + (isDescending ? " DESC" : "");
    }

    private String userDefined(CallExpression call, String quantifier) {
        return sql.functions().nameFor(call) + "(" + quantifier + writeAll(call.getResolvedChildren()) + ")";
    }

    private String builtIn(CallExpression call) {
        FunctionDefinition function = call.getFunctionDefinition();
        List<ResolvedExpression> arguments = call.getResolvedChildren();
        LogicalType type = call.getOutputDataType().getLogicalType();
        if (function == BuiltInFunctionDefinitions.AS) {
            return write(arguments.get(0));
        } else if (RENAMED.containsKey(function)) {
            return RENAMED.get(function) + "(" + writeAll(arguments) + ")";
        } else if (function == BuiltInFunctionDefinitions.OVER) {
            return aggregate(arguments.get(0), "", over(arguments));
        } else if (function == BuiltInFunctionDefinitions.DISTINCT || function.getKind() == FunctionKind.AGGREGATE) {
            return aggregate(call, "", "");
        } else if (function == BuiltInFunctionDefinitions.PLUS && type.is(LogicalTypeFamily.CHARACTER_STRING)) {
            return "(" + Literals.cast(write(arguments.get(0)), type) + " || " + Literals.cast(write(arguments.get(1)), type) + ")";
        } else if (function == BuiltInFunctionDefinitions.ROW) {
            return Literals.cast("ROW(" + writeAll(arguments) + ")", type);
        } else if (function == BuiltInFunctionDefinitions.GET) {
            return field(arguments.get(0), (ValueLiteralExpression) arguments.get(1));
        } else if (function == BuiltInFunctionDefinitions.TRIM) {
            String side = !isTrue(arguments.get(0)) ? "TRAILING " : isTrue(arguments.get(1)) ? "BOTH " : "LEADING ";
            return "TRIM(" + side + write(arguments.get(2)) + " FROM " + write(arguments.get(3)) + ")";
        }
        return "(" + byFlink(call) + ")";
    }

    /** Flink's syntax reads the symbols among the arguments, such as the unit of EXTRACT. */
    private String byFlink(CallExpression call) {
        List<ResolvedExpression> arguments = new ArrayList<>();
        for (ResolvedExpression argument : call.getResolvedChildren()) {
            boolean isSymbol = argument.getOutputDataType().getLogicalType().is(LogicalTypeRoot.SYMBOL);
            arguments.add(isSymbol ? argument : new SqlExpression(write(argument), argument.getOutputDataType()));
        }
        return call.replaceArgs(arguments, call.getOutputDataType()).asSerializableString();
    }

    private static boolean isTrue(ResolvedExpression literal) {
        return ((ValueLiteralExpression) literal).getValueAs(Boolean.class).orElseThrow();
    }

    private String field(ResolvedExpression row, ValueLiteralExpression key) {
        String name = key.getValueAs(String.class).orElseGet(
                () -> LogicalTypeChecks.getFieldNames(row.getOutputDataType().getLogicalType()).get(key.getValueAs(Integer.class).orElseThrow()));
        return "(" + write(row) + ")." + Names.quote(name);
    }

    private String aggregate(ResolvedExpression expression, String quantifier, String window) {
        CallExpression call = (CallExpression) expression;
        FunctionDefinition function = call.getFunctionDefinition();
        List<ResolvedExpression> arguments = call.getResolvedChildren();
        if (function == BuiltInFunctionDefinitions.DISTINCT) {
            return aggregate(arguments.get(0), "DISTINCT ", window);
        } else if (!(function instanceof BuiltInFunctionDefinition)) {
            return userDefined(call, quantifier) + window;
        } else if (function == BuiltInFunctionDefinitions.SUM0) {
            String zero = Literals.cast("0", call.getOutputDataType().getLogicalType());
            return "COALESCE(SUM(" + quantifier + writeAll(arguments) + ")" + window + ", " + zero + ")";
        } else if (function == BuiltInFunctionDefinitions.COUNT && arguments.isEmpty()) {
            return "COUNT(*)" + window;
        }
        String name = ((BuiltInFunctionDefinition) function).getSqlName();
        return (quantifier.isEmpty() ? byFlink(call) : name + "(" + quantifier + writeAll(arguments) + ")") + window;
    }

    /** The arguments are the aggregate, the order, the two bounds, and then the keys. */
    private String over(List<ResolvedExpression> arguments) {
        List<ResolvedExpression> keys = arguments.subList(4, arguments.size());
        String window = " OVER (" + (keys.isEmpty() ? "" : "PARTITION BY " + writeAll(keys) + " ") + "ORDER BY " + order(arguments.get(1));
        ValueLiteralExpression preceding = (ValueLiteralExpression) arguments.get(2);
        if (preceding.isNull()) {
            return window + ")";
        }
        OverWindowRange symbol = preceding.getValueAs(OverWindowRange.class).orElse(null);
        boolean countsRows = symbol == OverWindowRange.UNBOUNDED_ROW || symbol == OverWindowRange.CURRENT_ROW
                || preceding.getOutputDataType().getLogicalType().is(LogicalTypeFamily.NUMERIC);
        return window + (countsRows ? " ROWS" : " RANGE") + " BETWEEN " + bound(preceding, "PRECEDING") + " AND "
                + bound((ValueLiteralExpression) arguments.get(3), "FOLLOWING") + ")";
    }

    private String bound(ValueLiteralExpression bound, String direction) {
        OverWindowRange symbol = bound.getValueAs(OverWindowRange.class).orElse(null);
        if (symbol != null) {
            return symbol == OverWindowRange.CURRENT_ROW || symbol == OverWindowRange.CURRENT_RANGE ? "CURRENT ROW" : "UNBOUNDED " + direction;
        }
        boolean isCount = bound.getOutputDataType().getLogicalType().is(LogicalTypeFamily.NUMERIC);
        return (isCount ? bound.getValueAs(Number.class).orElseThrow().toString() : write(bound)) + " " + direction;
    }
}
