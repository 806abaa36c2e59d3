package weir.host;

import java.lang.reflect.Array;
import java.util.Arrays;
import org.apache.flink.table.api.dataview.DataView;

/** Reads one column of a request's rows (common/data/batch_wire.h). A value is converted when it is asked for. */
final class Column {
    final Codec codec;
    private byte[] data;
    /** Where the bitmap of the rows that are not NULL begins, or -1 if there is none. */
    private int validity;
    private int values;
    /** The bytes of a value, 0 if their number varies, or -1 if it is a bit. */
    private int width;
    private int[] starts = {};

    Column(Codec codec) {
        this.codec = codec;
    }

    static Column[] of(Codec... codecs) {
        return Arrays.stream(codecs).map(Column::new).toArray(Column[]::new);
    }

    /** Columns of these types, whose values are read only as bytes. */
    static Column[] raw(int... typeIds) {
        return Arrays.stream(typeIds).mapToObj(id -> new Column(new Codec(SqlType.plain(id), byte[].class, null, null))).toArray(Column[]::new);
    }

    /** Points the columns at the next {@code rows} of the request, and returns how many rows these are. */
    static int load(Column[] columns, In in) {
        in.i32();
        int rows = in.i32();
        if (in.i32() != columns.length) {
            throw new Refusal("the engine sent another number of columns than %d", columns.length);
        }
        for (Column column : columns) {
            column.load(in, rows);
        }
        return rows;
    }

    private void load(In in, int rows) {
        int id = in.u8();
        if (id != codec.type().id() && codec.type().id() != SqlType.NULL) {
            throw new Refusal("the engine sent a column of type number %d for %s", id, codec.type().toFlink(false));
        }
        data = in.data;
        validity = in.u8() == 0 ? -1 : in.skip((rows + 7) / 8);
        width = id == SqlType.BOOLEAN ? -1 : SqlType.plain(id).width();
        if (width != 0) {
            values = in.skip(width < 0 ? (rows + 7) / 8 : rows * width);
            return;
        }
        int total = in.i32();
        int lengths = in.skip(4 * rows);
        if (starts.length <= rows) {
            starts = new int[rows + 1];
        }
        starts[0] = in.skip(total);
        for (int row = 0; row < rows; row++) {
            starts[row + 1] = starts[row] + In.i32(data, lengths + 4 * row);
        }
    }

    boolean isNull(int row) {
        return validity >= 0 && bit(validity, row) == 0;
    }

    /** The bytes of the request, in which {@link #start} and {@link #length} locate a value without converting it. */
    byte[] data() {
        return data;
    }

    int start(int row) {
        return width > 0 ? values + row * width : starts[row];
    }

    int length(int row) {
        return width > 0 ? width : starts[row + 1] - starts[row];
    }

    Object get(int row) {
        return get(codec.reader(), row);
    }

    /** A field of a state. One that new code has added is NULL in old state, and begins as zero or as an empty view. */
    Object getField(int row) {
        Class<?> as = codec.javaClass();
        if (isNull(row) && as.isPrimitive()) {
            return Array.get(Array.newInstance(as, 1), 0);
        }
        return isNull(row) && DataView.class.isAssignableFrom(as) ? codec.read(new byte[0]) : get(row);
    }

    /** The reader is the codec's. A method handle that binds it as a constant lets the JIT compiler inline it. */
    Object get(Codec.Reader reader, int row) {
        if (isNull(row)) {
            return codec.readNull();
        }
        if (width < 0) {
            return bit(values, row) != 0;
        }
        return reader.read(data, start(row), length(row));
    }

    private int bit(int bitmap, int row) {
        return data[bitmap + (row >> 3)] >> (row & 7) & 1;
    }
}
