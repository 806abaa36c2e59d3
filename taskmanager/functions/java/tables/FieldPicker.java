package weir.host;

import java.util.Arrays;
import org.apache.flink.api.common.functions.MapFunction;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.apache.flink.table.data.GenericRowData;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.types.logical.LogicalType;
import org.apache.flink.table.types.logical.RowType;
import org.apache.flink.types.RowKind;

/** Converts between the rows of a connector and those of the engine, which may have other fields or another order. */
final class FieldPicker implements MapFunction<RowData, RowData> {
    private static final long serialVersionUID = 1;

    enum Kinds { ANY, AS_INSERTS, NO_DELETES }

    private final RowType output;
    private final RowData.FieldGetter[] getters;
    private final Kinds kinds;

    FieldPicker(RowType input, int[] fields, Kinds kinds) {
        this.kinds = kinds;
        output = RowType.of(Arrays.stream(fields).mapToObj(field -> input.getTypeAt(field).copy(true)).toArray(LogicalType[]::new));
        getters = new RowData.FieldGetter[fields.length];
        Arrays.setAll(getters, i -> RowData.createFieldGetter(output.getTypeAt(i), fields[i]));
    }

    /** Equal texts name the same physical column or metadata. */
    static String originOf(JsonNode field) {
        return field.has("metadata") ? originOf(field.get("metadata").asText()) : originOf(field.get("column").asInt());
    }

    static String originOf(int column) {
        return "column " + column;
    }

    static String originOf(String metadata) {
        return "metadata " + metadata;
    }

    RowType output() {
        return output;
    }

    @Override
    public RowData map(RowData row) {
        RowKind kind = row.getRowKind();
        if (kinds == Kinds.AS_INSERTS && (kind == RowKind.DELETE || kind == RowKind.UPDATE_BEFORE)) {
            throw new Refusal("its connector has declared only inserts, but has emitted a row of the kind %s", kind);
        }
        if (kinds == Kinds.NO_DELETES && kind == RowKind.DELETE) {
            throw new Refusal("the query has deleted a row, but the table's connector takes no deletes");
        }
        GenericRowData picked = new GenericRowData(kinds == Kinds.AS_INSERTS ? RowKind.INSERT : kind, getters.length);
        for (int i = 0; i < getters.length; i++) {
            picked.setField(i, getters[i].getFieldOrNull(row));
        }
        return picked;
    }
}
