package weir.flink.table;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.flink.table.catalog.ContextResolvedTable;
import org.apache.flink.table.catalog.ResolvedSchema;
import org.apache.flink.table.expressions.CallExpression;
import org.apache.flink.table.expressions.ResolvedExpression;
import org.apache.flink.table.expressions.ValueLiteralExpression;
import org.apache.flink.table.functions.BuiltInFunctionDefinition;
import org.apache.flink.table.functions.BuiltInFunctionDefinitions;
import org.apache.flink.table.functions.FunctionDefinition;
import org.apache.flink.table.operations.AggregateQueryOperation;
import org.apache.flink.table.operations.DistinctQueryOperation;
import org.apache.flink.table.operations.FilterQueryOperation;
import org.apache.flink.table.operations.JoinQueryOperation;
import org.apache.flink.table.operations.ProjectQueryOperation;
import org.apache.flink.table.operations.QueryOperation;
import org.apache.flink.table.operations.SetQueryOperation;
import org.apache.flink.table.operations.SortQueryOperation;
import org.apache.flink.table.operations.SourceQueryOperation;
import org.apache.flink.table.operations.ValuesQueryOperation;
import org.apache.flink.table.operations.WindowAggregateQueryOperation;
import org.apache.flink.table.types.logical.LogicalTypeFamily;
import weir.flink.Session;

/**
 * Writes the operations of the Table API as SQL, one nested SELECT for each. The API keeps the columns of
 * a join's sides distinct, so a name alone identifies a column.
 */
final class QueryWriter {
    private static final String INPUT = Names.quote(Names.HIDDEN + "input");
    private static final String OTHER = Names.quote(Names.HIDDEN + "other");

    private final SqlSession sql;
    private final Streams streams;
    private final ExpressionWriter expressions;
    private final TableWriter tables;

    QueryWriter(SqlSession sql, Streams streams) {
        this.sql = sql;
        this.streams = streams;
        this.expressions = new ExpressionWriter(sql, this, "");
        this.tables = new TableWriter(sql, this, expressions);
    }

    TableWriter tables() {
        return tables;
    }

    String write(QueryOperation operation) {
        if (operation instanceof SqlText text) {
            return text(text);
        } else if (operation instanceof SourceQueryOperation source) {
            return source(source.getContextResolvedTable());
        } else if (operation instanceof ValuesQueryOperation values) {
            return values(values.getValues().stream().map(row -> row.stream().map(expressions::write).toList()).toList(), values.getResolvedSchema());
        } else if (operation instanceof ProjectQueryOperation project) {
            return project(project);
        } else if (operation instanceof FilterQueryOperation filter) {
            return "SELECT *" + from(filter) + " WHERE " + expressions.write(filter.getCondition());
        } else if (operation instanceof DistinctQueryOperation) {
            return "SELECT DISTINCT *" + from(operation);
        } else if (operation instanceof AggregateQueryOperation aggregate) {
            return aggregate(aggregate);
        } else if (operation instanceof WindowAggregateQueryOperation aggregate) {
            return windowAggregate(aggregate);
        } else if (operation instanceof JoinQueryOperation join) {
            return join(join);
        } else if (operation instanceof SetQueryOperation set) {
            String operator = set.getType() == SetQueryOperation.SetQueryOperationType.MINUS ? "EXCEPT" : set.getType().name();
            return "SELECT *" + from(set) + " " + operator + (set.isAll() ? " ALL" : "") + " SELECT * FROM " + nested(set, 1, OTHER);
        } else if (operation instanceof SortQueryOperation sort) {
            return "SELECT *" + sorted(sort);
        } else if (StreamTable.isOne(operation)) {
            return streams.read(operation, expressions);
        }
        String kind = operation.getClass().getSimpleName();
        throw Errors.unsupported("the operation " + operation.asSummaryString().lines().findFirst().orElse(kind), "write it with sqlQuery");
    }

    private String nested(QueryOperation parent, int child, String alias) {
        QueryOperation input = parent.getChildren().get(child);
        // Only SQL text can repeat a column's name, to which its schema then adds a number.
        String columns = input instanceof SqlText ? "(" + Names.quoteAll(input.getResolvedSchema().getColumnNames()) + ")" : "";
        return "(" + write(input) + "\n) " + alias + columns;
    }

    private String from(QueryOperation operation) {
        return " FROM " + nested(operation, 0, INPUT);
    }

    private static String select(List<String> items, ResolvedSchema schema) {
        return IntStream.range(0, items.size()).mapToObj(i -> items.get(i) + " AS " + Names.quote(schema.getColumnNames().get(i)))
                .collect(Collectors.joining(", ", "SELECT ", ""));
    }

    private List<String> writeEach(List<ResolvedExpression> list) {
        return list.stream().map(expressions::write).collect(Collectors.toCollection(ArrayList::new));
    }

    /** A query finds its tables in the database that was current when the program wrote it. */
    private String text(SqlText text) {
        sql.bindings().check(text.text(), text.since());
        if (text.database().equals(sql.database())) {
            return "\n" + text.text() + "\n" + Session.get().mark();
        }
        String view = text.database().path() + "." + Names.quote(sql.newHiddenName("query"));
        sql.run("USE " + text.database().path() + ";\nCREATE TEMPORARY VIEW " + view + " AS\n" + text.text() + "\n;\nUSE " + sql.database().path());
        return "SELECT * FROM " + view;
    }

    private String source(ContextResolvedTable table) {
        if (table.isAnonymous() && PythonElements.isSource(table.getTable())) {
            return values(PythonElements.read(table.getResolvedTable()), table.getResolvedSchema());
        }
        return "SELECT " + Names.quoteAll(table.getResolvedSchema().getColumnNames()) + " FROM " + tables.nameOf(table);
    }

    private static String values(List<List<String>> rows, ResolvedSchema schema) {
        if (rows.isEmpty()) {
            return select(schema.getColumnDataTypes().stream().map(type -> Literals.cast("NULL", type.getLogicalType())).toList(), schema)
                    + " FROM (VALUES (0)) WHERE FALSE";
        }
        return rows.stream().map(row -> "(" + String.join(", ", row) + ")").collect(Collectors.joining(",\n", "SELECT * FROM (VALUES ", ") "))
                + INPUT + "(" + Names.quoteAll(schema.getColumnNames()) + ")";
    }

    /** SQL ignores the order of a subquery, so a projection of sorted rows shares their SELECT. */
    private String project(ProjectQueryOperation project) {
        String select = select(writeEach(project.getProjectList()), project.getResolvedSchema());
        boolean keepsOrder = project.getProjectList().stream().noneMatch(QueryWriter::hasOver);
        return select + (keepsOrder && project.getChildren().get(0) instanceof SortQueryOperation sort ? sorted(sort) : from(project));
    }

    private static boolean hasOver(ResolvedExpression expression) {
        return ExpressionWriter.isCall(expression, BuiltInFunctionDefinitions.OVER)
                || expression.getResolvedChildren().stream().anyMatch(QueryWriter::hasOver);
    }

    private String sorted(SortQueryOperation sort) {
        ExpressionWriter qualified = new ExpressionWriter(sql, this, INPUT + ".");
        String keys = sort.getOrder().stream().map(qualified::sortKey).collect(Collectors.joining(", "));
        return from(sort) + (keys.isEmpty() ? "" : " ORDER BY " + keys)
                + (sort.getOffset() > 0 ? " OFFSET " + sort.getOffset() + " ROWS" : "")
                + (sort.getFetch() >= 0 ? " FETCH NEXT " + sort.getFetch() + " ROWS ONLY" : "");
    }

    private String aggregate(AggregateQueryOperation aggregate) {
        List<String> keys = keysOf(aggregate.getGroupingExpressions());
        List<String> items = new ArrayList<>(keys);
        items.addAll(writeEach(aggregate.getAggregateExpressions()));
        return select(items, aggregate.getResolvedSchema()) + from(aggregate) + (keys.isEmpty() ? "" : " GROUP BY " + String.join(", ", keys));
    }

    /** A bare number in GROUP BY could be taken for a column's position. */
    private List<String> keysOf(List<ResolvedExpression> keys) {
        return keys.stream().map(key -> ExpressionWriter.withoutAlias(key) instanceof ValueLiteralExpression
                ? Literals.cast(expressions.write(key), key.getOutputDataType().getLogicalType()) : expressions.write(key)).toList();
    }

    /** The API's windows are SQL's group windows, which unlike window functions accept updates. */
    private String windowAggregate(WindowAggregateQueryOperation aggregate) {
        WindowAggregateQueryOperation.ResolvedGroupWindow window = aggregate.getGroupWindow();
        List<ResolvedExpression> lengths = switch (window.getType()) {
            case TUMBLE -> List.of(window.getSize().orElseThrow());
            case SLIDE -> List.of(window.getSlide().orElseThrow(), window.getSize().orElseThrow());
            case SESSION -> List.of(window.getGap().orElseThrow());
        };
        if (!lengths.get(0).getOutputDataType().getLogicalType().is(LogicalTypeFamily.INTERVAL)) {
            throw Errors.unsupported("a window of a number of rows", "use a window of time, or an over window");
        }
        String kind = window.getType() == WindowAggregateQueryOperation.ResolvedGroupWindow.WindowType.SLIDE ? "HOP" : window.getType().name();
        String arguments = "(" + expressions.write(window.getTimeAttribute()) + ", " + expressions.writeAll(lengths) + ")";
        List<String> keys = new ArrayList<>(keysOf(aggregate.getGroupingExpressions()));
        List<String> items = new ArrayList<>(keys);
        items.addAll(writeEach(aggregate.getAggregateExpressions()));
        for (ResolvedExpression property : aggregate.getWindowPropertiesExpressions()) {
            FunctionDefinition function = ((CallExpression) ExpressionWriter.withoutAlias(property)).getFunctionDefinition();
            items.add(kind + "_" + ((BuiltInFunctionDefinition) function).getName().toUpperCase(Locale.ROOT) + arguments);
        }
        keys.add(kind + arguments);
        return select(items, aggregate.getResolvedSchema()) + from(aggregate) + " GROUP BY " + String.join(", ", keys);
    }

    private String join(JoinQueryOperation join) {
        QueryOperation right = join.getChildren().get(1);
        String left = from(join);
        String other = Compatibility.lateralCall(right).map(call -> "LATERAL TABLE(" + expressions.write(call) + ") " + OTHER + "("
                + Names.quoteAll(right.getResolvedSchema().getColumnNames()) + ")").orElseGet(() -> nested(join, 1, OTHER));
        return "SELECT *" + left + " " + join.getJoinType().name().replace('_', ' ') + " JOIN " + other + " ON "
                + expressions.write(join.getCondition());
    }
}
