package weir.plan;

import java.io.Serializable;
import java.util.List;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.apache.flink.table.data.GenericRowData;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.data.conversion.DataStructureConverter;
import org.apache.flink.table.data.conversion.DataStructureConverters;
import org.apache.flink.table.data.util.DataFormatConverters;
import org.apache.flink.table.runtime.types.LogicalTypeDataTypeConverter;
import org.apache.flink.table.types.DataType;
import org.apache.flink.table.types.logical.LocalZonedTimestampType;
import org.apache.flink.table.types.logical.LogicalType;
import org.apache.flink.table.types.logical.TimeType;
import org.apache.flink.table.types.logical.TimestampType;
import org.apache.flink.table.types.logical.utils.LogicalTypeChecks;
import org.apache.flink.table.types.logical.utils.LogicalTypeDuplicator;

/**
 * The type of a DataStream's records where they meet a table. Flink's own converters handle them.
 *
 * @param isRow the record's fields are the table's columns; otherwise the record is the only column
 * @param isLegacy the program uses the conversions from before Flink 1.13, such as toAppendStream
 */
@SuppressWarnings("deprecation")
public record RecordType(DataType type, boolean isRow, boolean isLegacy) implements Serializable {
    private static final int TIME_DIGITS = 3;
    private static final int TIMESTAMP_DIGITS = 6;

    public static RecordType legacy(DataType type) {
        return new RecordType(type, LogicalTypeChecks.isCompositeType(type.getLogicalType()), true);
    }

    /** Weir keeps microseconds at most. Flink keeps the milliseconds of a TIME, whatever its type says. */
    public static LogicalType withKeptDigits(LogicalType type) {
        return type.accept(new LogicalTypeDuplicator() {
            @Override
            protected LogicalType defaultMethod(LogicalType part) {
                if (part instanceof TimeType) {
                    return new TimeType(part.isNullable(), TIME_DIGITS);
                }
                if (!hasNanoseconds(part)) {
                    return part;
                }
                return part instanceof TimestampType ? new TimestampType(part.isNullable(), TIMESTAMP_DIGITS)
                        : new LocalZonedTimestampType(part.isNullable(), TIMESTAMP_DIGITS);
            }
        });
    }

    public static boolean hasNanoseconds(LogicalType type) {
        return (type instanceof TimestampType || type instanceof LocalZonedTimestampType) && LogicalTypeChecks.getPrecision(type) > TIMESTAMP_DIGITS;
    }

    public List<LogicalType> columns() {
        LogicalType logical = withKeptDigits(isLegacy ? LogicalTypeDataTypeConverter.fromDataTypeToLogicalType(type) : type.getLogicalType());
        return isRow ? logical.getChildren() : List.of(logical);
    }

    /** The function belongs to one thread. It returns null for a null row. */
    public Function<Object, RowData> toRows(ClassLoader loader) {
        UnaryOperator<Object> convert = isLegacy ? legacyConverter()::toInternal : converter(loader)::toInternalOrNull;
        return isRow ? record -> (RowData) convert.apply(record) : record -> GenericRowData.of(convert.apply(record));
    }

    /** The function belongs to one thread. */
    public Function<GenericRowData, Object> toRecords(ClassLoader loader) {
        UnaryOperator<Object> convert = isLegacy ? legacyConverter()::toExternal : converter(loader)::toExternalOrNull;
        return isRow ? convert::apply : row -> convert.apply(row.getField(0));
    }

    private DataStructureConverter<Object, Object> converter(ClassLoader loader) {
        DataStructureConverter<Object, Object> converter = DataStructureConverters.getConverter(type);
        converter.open(loader);
        return converter;
    }

    @SuppressWarnings("unchecked")
    private DataFormatConverters.DataFormatConverter<Object, Object> legacyConverter() {
        return DataFormatConverters.getConverterForDataType(type);
    }
}
