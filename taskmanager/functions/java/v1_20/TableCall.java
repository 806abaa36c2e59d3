package weir.host;

import org.apache.flink.table.types.inference.CallContext;

/** What a call says about its table arguments. Functions of Flink 1.20 take no tables. */
interface TableCall extends CallContext {}
