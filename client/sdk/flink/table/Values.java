package weir.flink.table;

import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.stream.IntStream;
import org.apache.flink.table.data.ArrayData;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.types.logical.LogicalType;

/** Takes apart and formats values in Flink's internal format. */
final class Values {
    /** Weir's times have at most this many fractional digits. */
    static final int PRECISION_MAX = 6;

    private static final int NANO_DIGITS = 9;

    private Values() {}

    static Object field(RowData row, int index, LogicalType type) {
        return row.isNullAt(index) ? null : RowData.createFieldGetter(type, index).getFieldOrNull(row);
    }

    static List<Object> elements(ArrayData array, LogicalType type) {
        ArrayData.ElementGetter getter = ArrayData.createElementGetter(type.copy(true));
        return IntStream.range(0, array.size()).mapToObj(i -> getter.getElementOrNull(array, i)).toList();
    }

    static String time(int millis, int precision) {
        return time(LocalTime.ofNanoOfDay(millis * 1_000_000L), precision);
    }

    static String timestamp(LocalDateTime value, int precision) {
        return value.toLocalDate() + " " + time(value.toLocalTime(), precision);
    }

    private static String time(LocalTime value, int precision) {
        String nanos = String.valueOf(1_000_000_000L + value.getNano()).substring(1, 1 + Math.min(precision, NANO_DIGITS));
        return DateTimeFormatter.ISO_LOCAL_TIME.format(value.withNano(0)) + (precision > 0 ? "." + nanos : "");
    }
}
