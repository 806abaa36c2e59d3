package weir.host;

import org.apache.flink.streaming.api.watermark.Watermark;
import org.apache.flink.streaming.runtime.streamrecord.StreamRecord;
import org.apache.flink.streaming.runtime.watermarkstatus.WatermarkStatus;

/**
 * An output of a subtask that has spare inputs ({@link Topology}). It turns idle instead of sending the
 * final watermark, which would end event time as soon as the source's reader is idle.
 *
 * <p>Idleness is set here and not at the source, because a watermark assigner does not pass it on.
 */
final class SpareOutput implements Receiver {
    private final Receiver output;
    private boolean staysIdle;

    SpareOutput(Receiver output) {
        this.output = output;
    }

    void stayIdle() throws Exception {
        status(WatermarkStatus.IDLE);
        staysIdle = true;
    }

    @Override
    public void record(StreamRecord<Object> record) throws Exception {
        output.record(record);
    }

    @Override
    public void watermark(Watermark watermark) throws Exception {
        if (watermark.getTimestamp() == Long.MAX_VALUE) {
            stayIdle();
        } else if (!staysIdle) {
            output.watermark(watermark);
        }
    }

    @Override
    public void status(WatermarkStatus status) throws Exception {
        if (!staysIdle) {
            output.status(status);
        }
    }
}
