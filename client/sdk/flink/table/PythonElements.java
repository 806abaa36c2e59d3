package weir.flink.table;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.apache.flink.api.common.io.InputFormat;
import org.apache.flink.core.io.GenericInputSplit;
import org.apache.flink.table.api.TableException;
import org.apache.flink.table.catalog.CatalogBaseTable;
import org.apache.flink.table.catalog.ResolvedCatalogTable;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.types.DataType;
import org.apache.flink.table.types.logical.LogicalType;

/** Reads the rows of PyFlink's from_elements. Its classes are not on the class path of Java programs, hence the reflection. */
final class PythonElements {
    private PythonElements() {}

    static boolean isSource(CatalogBaseTable table) {
        return "python-input-format".equals(table.getOptions().get("connector"));
    }

    /** The rows, each as a list of SQL literals. */
    static List<List<String>> read(ResolvedCatalogTable table) {
        DataType type = table.getResolvedSchema().toPhysicalRowDataType();
        List<LogicalType> columns = type.getLogicalType().getChildren();
        List<List<String>> rows = new ArrayList<>();
        try {
            InputFormat<RowData, GenericInputSplit> format = open(table.getOptions().get("file-path"), type);
            while (!format.reachedEnd()) {
                rows.add(Literals.ofFields(format.nextRecord(null), columns));
            }
        } catch (ReflectiveOperationException | IOException failure) {
            throw new TableException("cannot read the rows of from_elements", failure);
        }
        return rows;
    }

    @SuppressWarnings("unchecked")
    private static InputFormat<RowData, GenericInputSplit> open(String path, DataType type) throws ReflectiveOperationException, IOException {
        Object objects = Class.forName("org.apache.flink.api.common.python.PythonBridgeUtils")
                .getMethod("readPythonObjects", String.class, boolean.class).invoke(null, path, true);
        InputFormat<RowData, GenericInputSplit> format = (InputFormat<RowData, GenericInputSplit>) Class
                .forName("org.apache.flink.table.utils.python.PythonTableUtils")
                .getMethod("getInputFormat", List.class, DataType.class).invoke(null, objects, type);
        format.open(new GenericInputSplit(0, 1));
        return format;
    }
}
