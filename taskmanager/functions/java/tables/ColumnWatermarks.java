package weir.host;

import org.apache.flink.api.common.eventtime.Watermark;
import org.apache.flink.api.common.eventtime.WatermarkGenerator;
import org.apache.flink.api.common.eventtime.WatermarkGeneratorSupplier;
import org.apache.flink.api.common.eventtime.WatermarkOutput;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.table.data.RowData;

/** The WATERMARK of a hosted table, if that is a field of the connector's rows minus an interval. */
record ColumnWatermarks(int field, int precision, long delayMs, boolean emitsOnEvent) implements WatermarkStrategy<RowData> {
    @Override
    public WatermarkGenerator<RowData> createWatermarkGenerator(WatermarkGeneratorSupplier.Context context) {
        return new WatermarkGenerator<>() {
            private long watermark = Long.MIN_VALUE;

            @Override
            public void onEvent(RowData row, long timestamp, WatermarkOutput output) {
                long candidate = row.isNullAt(field) ? Long.MIN_VALUE : row.getTimestamp(field, precision).getMillisecond() - delayMs;
                if (candidate > watermark) {
                    watermark = candidate;
                    if (emitsOnEvent) {
                        onPeriodicEmit(output);
                    }
                }
            }

            @Override
            public void onPeriodicEmit(WatermarkOutput output) {
                output.emitWatermark(new Watermark(watermark));
            }
        };
    }
}
