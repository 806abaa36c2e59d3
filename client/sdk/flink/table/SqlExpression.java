package weir.flink.table;

import java.util.List;
import org.apache.flink.table.expressions.Expression;
import org.apache.flink.table.expressions.ExpressionVisitor;
import org.apache.flink.table.expressions.ResolvedExpression;
import org.apache.flink.table.types.DataType;

/** An expression that is SQL text already. */
record SqlExpression(String text, DataType type) implements Compatibility.Printable {
    @Override
    public DataType getOutputDataType() {
        return type;
    }

    @Override
    public String asSummaryString() {
        return text;
    }

    @Override
    public List<ResolvedExpression> getResolvedChildren() {
        return List.of();
    }

    @Override
    public List<Expression> getChildren() {
        return List.of();
    }

    @Override
    public <R> R accept(ExpressionVisitor<R> visitor) {
        return visitor.visit(this);
    }
}
