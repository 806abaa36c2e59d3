package weir.host;

import java.lang.reflect.Constructor;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.apache.flink.api.common.ExecutionConfig;
import org.apache.flink.api.common.functions.RuntimeContext;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.runtime.execution.Environment;
import org.apache.flink.runtime.externalresource.ExternalResourceInfoProvider;
import org.apache.flink.runtime.jobgraph.OperatorID;
import org.apache.flink.streaming.api.operators.StreamingRuntimeContext;
import org.apache.flink.table.catalog.DataTypeFactory;
import org.apache.flink.table.connector.source.LookupTableSource;
import org.apache.flink.table.connector.source.abilities.SupportsReadingMetadata;
import org.apache.flink.table.connector.source.lookup.AsyncLookupFunctionProvider;
import org.apache.flink.table.connector.source.lookup.FullCachingLookupProvider;
import org.apache.flink.table.connector.source.lookup.LookupFunctionProvider;
import org.apache.flink.table.connector.source.lookup.PartialCachingAsyncLookupProvider;
import org.apache.flink.table.connector.source.lookup.PartialCachingLookupProvider;
import org.apache.flink.table.data.GenericRowData;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.functions.AsyncLookupFunction;
import org.apache.flink.table.functions.AsyncTableFunction;
import org.apache.flink.table.functions.FunctionContext;
import org.apache.flink.table.functions.LookupFunction;
import org.apache.flink.table.functions.UserDefinedFunction;
import org.apache.flink.table.runtime.connector.source.LookupRuntimeProviderContext;
import org.apache.flink.table.runtime.functions.table.lookup.CachingAsyncLookupFunction;
import org.apache.flink.table.runtime.functions.table.lookup.CachingLookupFunction;
import org.apache.flink.table.types.DataType;
import org.apache.flink.table.types.inference.InputTypeStrategies;
import org.apache.flink.table.types.inference.TypeInference;
import org.apache.flink.table.types.utils.DataTypeUtils;
import org.apache.flink.util.SimpleUserCodeClassLoader;
import weir.plan.Fields;

/** Presents a connector's lookup function as a user's asynchronous function of the keys. A synchronous one blocks only its own connection. */
@SuppressWarnings("serial")
public final class TableLookup extends AsyncTableFunction<RowData> {
    private final UserDefinedFunction lookup;
    private final List<DataType> keys;
    private final DataType row;

    private TableLookup(UserDefinedFunction lookup, List<DataType> keys, DataType row) {
        this.lookup = lookup;
        this.keys = keys;
        this.row = row;
    }

    static TableLookup of(TableRequest request, List<Call.Argument> keys) throws ReflectiveOperationException {
        TableDefinition table = TableDefinition.of(request);
        if (!(table.source() instanceof LookupTableSource source)) {
            throw new Refusal("its connector cannot look rows up; join it as of event time, or without FOR SYSTEM_TIME AS OF");
        }
        if (request.items("fields").stream().anyMatch(field -> field.has("metadata"))) {
            throw new Refusal("a hosted table with METADATA columns cannot be looked up; declare it without them");
        }
        DataType row = table.table().getResolvedSchema().toPhysicalRowDataType();
        if (source instanceof SupportsReadingMetadata reading) {
            reading.applyReadableMetadata(List.of(), row);
        }
        int[][] paths = keys.stream().map(key -> new int[] {DataType.getFieldNames(row).indexOf(key.column())}).toArray(int[][]::new);
        Constructor<?> context = LookupRuntimeProviderContext.class.getConstructors()[0]; // that of Flink 2 also asks about custom shuffles
        Object[] arguments = Arrays.copyOf(new Object[] {paths, false}, context.getParameterCount());
        return new TableLookup(functionOf(source.getLookupRuntimeProvider((LookupRuntimeProviderContext) context.newInstance(arguments))),
                Arrays.stream(paths).map(path -> DataTypeUtils.toInternalDataType(row.getChildren().get(path[0]).nullable())).toList(),
                DataTypeUtils.toInternalDataType(row));
    }

    private static UserDefinedFunction functionOf(LookupTableSource.LookupRuntimeProvider provider) {
        if (provider instanceof FullCachingLookupProvider) {
            throw new Refusal("'lookup.cache' = 'FULL' is not supported for a hosted table; use 'PARTIAL'");
        } else if (provider instanceof PartialCachingLookupProvider cached) {
            return new CachingLookupFunction(cached.getCache(), cached.createLookupFunction());
        } else if (provider instanceof PartialCachingAsyncLookupProvider cached) {
            return new CachingAsyncLookupFunction(cached.getCache(), cached.createAsyncLookupFunction());
        } else if (provider instanceof LookupFunctionProvider plain) {
            return plain.createLookupFunction();
        } else if (provider instanceof AsyncLookupFunctionProvider plain) {
            return plain.createAsyncLookupFunction();
        }
        throw new Refusal("its connector looks rows up with a TableFunction, which Flink 1.16 has deprecated; use a newer version of the connector");
    }

    @Override
    public TypeInference getTypeInference(DataTypeFactory types) {
        return TypeInference.newBuilder().inputTypeStrategy(InputTypeStrategies.explicitSequence(keys.toArray(DataType[]::new)))
                .outputTypeStrategy(call -> Optional.of(row)).build();
    }

    /** Paimon takes its temporary folder from a StreamingRuntimeContext, which it finds in the context by reflection. */
    @Override
    public void open(FunctionContext context) throws Exception {
        RuntimeContext runtime = Fields.get(context, "context");
        Environment environment = ChainTask.implement(Environment.class, (method, arguments) -> switch (method.getName()) {
            case "getJobInfo" -> runtime.getJobInfo();
            case "getTaskInfo" -> runtime.getTaskInfo();
            case "getUserCodeClassLoader" -> SimpleUserCodeClassLoader.create(runtime.getUserCodeClassLoader());
            case "getExecutionConfig" -> Fields.<ExecutionConfig>get(runtime, "executionConfig");
            case "getDistributedCacheEntries" -> new HashMap<>();
            case "getTaskConfiguration", "getJobConfiguration" -> new Configuration();
            case "getTaskManagerInfo" -> ChainEnvironment.taskManagerInfo();
            default -> throw new Refusal("its lookup function needs %s of Flink's task, which is not supported", method.getName());
        });
        lookup.open(new FunctionContext(new StreamingRuntimeContext(environment, new HashMap<>(), runtime.getMetricGroup(), new OperatorID(), null, null,
                ExternalResourceInfoProvider.NO_EXTERNAL_RESOURCES)));
    }

    public void eval(CompletableFuture<Collection<RowData>> rows, Object... values) throws Exception {
        if (Arrays.stream(values).anyMatch(Objects::isNull)) {
            rows.complete(List.of());
        } else if (lookup instanceof LookupFunction blocking) {
            rows.complete(blocking.lookup(GenericRowData.of(values)));
        } else {
            ((AsyncLookupFunction) lookup).eval(rows, values);
        }
    }

    @Override
    public void close() throws Exception {
        lookup.close();
    }
}
