package weir.host;

import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.apache.flink.table.functions.FunctionContext;
import org.apache.flink.table.functions.ScalarFunction;
import org.apache.flink.table.types.logical.LogicalType;
import org.apache.flink.table.types.logical.LogicalTypeRoot;
import weir.plan.Plan;

/** The CAST of a RAW value to a string (jobmanager/sql/bind_raw.h). The program's plan has the value's serializer. */
public final class RawText extends ScalarFunction {
    private static final long serialVersionUID = 1;

    /** Streams may have different serializers for one class. */
    private final LogicalType[] types;
    private transient List<RawFormat> formats;

    RawText(Plan plan, int length) {
        types = plan.chains().values().stream().flatMap(chain -> chain.sinks().values().stream()).map(Plan.NativeSink::table)
                .filter(Objects::nonNull).flatMap(table -> table.records().columns().stream()).flatMap(RawText::partsOf)
                .filter(type -> type.is(LogicalTypeRoot.RAW) && RawFormat.lengthOf(type) == length).toArray(LogicalType[]::new);
        if (types.length == 0) {
            throw new Refusal("only a RAW field of a DataStream can be cast to a string; call a function that returns the text");
        }
    }

    private static Stream<LogicalType> partsOf(LogicalType type) {
        return Stream.concat(Stream.of(type), type.getChildren().stream().flatMap(RawText::partsOf));
    }

    @Override
    public void open(FunctionContext context) {
        formats = Stream.of(types).map(RawFormat::new).toList();
    }

    public String eval(byte[] value) {
        if (value == null) {
            return null;
        }
        RawFormat writer = formats.get(0);
        for (RawFormat format : formats) {
            writer = format.hasWritten(value) ? format : writer;
        }
        return Objects.toString(writer.read(value, 0, value.length), null);
    }
}
