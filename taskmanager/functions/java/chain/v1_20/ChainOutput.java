package weir.host;

import org.apache.flink.streaming.api.operators.Output;
import org.apache.flink.streaming.runtime.io.PushingAsyncDataInput.DataOutput;
import org.apache.flink.streaming.runtime.streamrecord.StreamRecord;

/** The interfaces through which operators, sources and watermark valves emit. */
interface ChainOutput extends Output<StreamRecord<Object>>, DataOutput<Object> {}
