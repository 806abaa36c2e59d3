package weir.flink.table;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Base64;
import java.util.Collections;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.zip.ZipFile;
import org.apache.flink.table.catalog.CatalogFunction;
import org.apache.flink.table.catalog.CatalogFunctionImpl;
import org.apache.flink.table.catalog.DataTypeFactory;
import org.apache.flink.table.catalog.FunctionCatalog;
import org.apache.flink.table.catalog.FunctionLanguage;
import org.apache.flink.table.catalog.ObjectIdentifier;
import org.apache.flink.table.delegation.PlannerFactory;
import org.apache.flink.table.expressions.CallExpression;
import org.apache.flink.table.factories.Factory;
import org.apache.flink.table.functions.AggregateFunctionDefinition;
import org.apache.flink.table.functions.FunctionDefinition;
import org.apache.flink.table.functions.FunctionIdentifier;
import org.apache.flink.table.functions.FunctionKind;
import org.apache.flink.table.functions.ScalarFunctionDefinition;
import org.apache.flink.table.functions.TableFunctionDefinition;
import org.apache.flink.table.functions.TemporalTableFunction;
import org.apache.flink.table.functions.UserDefinedFunction;
import org.apache.flink.table.functions.UserDefinedFunctionHelper;
import org.apache.flink.table.functions.python.PythonFunction;
import org.apache.flink.util.InstantiationUtil;
import weir.flink.Json;
import weir.flink.Session;
import weir.plan.Fields;

/**
 * Declares the program's functions to Weir. Flink's FunctionCatalog holds those that were registered by
 * a call. Each is declared when a statement first mentions it, so that no code is uploaded in vain.
 */
final class Functions {
    private final SqlSession sql;
    private final DataTypeFactory types;
    private final Map<String, CatalogFunction> system;
    private final Map<ObjectIdentifier, CatalogFunction> inCatalogs;

    /** The temporary functions that Weir knows, by the keys of the two maps above. */
    private final Map<Object, CatalogFunction> declared = new HashMap<>();

    /** The hidden names of function objects, by class and content. */
    private final Map<String, String> inline = new HashMap<>();
    private final Set<FunctionDefinition> dropped = Collections.newSetFromMap(new IdentityHashMap<>());
    private boolean hasJars;

    Functions(SqlSession sql, PlannerFactory.Context context) {
        this.sql = sql;
        this.types = context.getCatalogManager().getDataTypeFactory();
        this.system = Fields.get(context.getFunctionCatalog(), "tempSystemFunctions");
        this.inCatalogs = Fields.get(context.getFunctionCatalog(), "tempCatalogFunctions");
    }

    /** Makes the session agree with the FunctionCatalog, as far as these statements can tell. */
    void declareFor(String statements) {
        declare(name -> Names.mentions(statements, name));
    }

    void declareAll() {
        declare(name -> true);
    }

    private void declare(Predicate<String> isNeeded) {
        Map<Object, CatalogFunction> registered = new LinkedHashMap<>(system);
        registered.putAll(inCatalogs);
        for (Object key : List.copyOf(declared.keySet())) {
            if (declared.get(key) != registered.get(key)) {
                sql.define("DROP " + head(key));
                forget(key);
            }
        }
        registered.forEach((key, function) -> {
            if (!declared.containsKey(key) && isNeeded.test(nameOf(key))) {
                sql.define("CREATE " + head(key) + body(function, nameOf(key)));
                declared.put(key, function);
            }
        });
    }

    boolean isSystem(String name) {
        return system.containsKey(FunctionIdentifier.normalizeName(name));
    }

    private void forget(Object key) {
        if (declared.remove(key) instanceof FunctionCatalog.InlineCatalogFunction object) {
            dropped.add(object.getDefinition());
        }
        sql.bindings().change(nameOf(key));
    }

    private static String nameOf(Object key) {
        return key instanceof ObjectIdentifier path ? path.getObjectName() : (String) key;
    }

    private static String head(Object key) {
        return key instanceof ObjectIdentifier path ? "TEMPORARY FUNCTION " + path.asSerializableString()
                : "TEMPORARY SYSTEM FUNCTION " + Names.quote((String) key);
    }

    /** Follows a statement that has created, altered or dropped a temporary function. The function is null after DROP. */
    void mirror(ObjectIdentifier path, boolean isSystem, CatalogFunction function) {
        ObjectIdentifier normalized = FunctionIdentifier.normalizeObjectIdentifier(path);
        Object key = isSystem ? normalized.getObjectName() : normalized;
        if (declared.containsKey(key)) {
            forget(key);
        }
        if (isSystem) {
            system.compute(normalized.getObjectName(), (name, old) -> function);
        } else {
            inCatalogs.compute(normalized, (name, old) -> function);
        }
        if (function != null) {
            declared.put(key, function);
        }
    }

    /** What the Table API needs to know to call a function that SQL has defined. */
    CatalogFunction describe(String path) {
        Map<String, String> facts = new HashMap<>();
        for (Json row : sql.ask("DESCRIBE FUNCTION " + path).get("rows").items()) {
            facts.put(row.get("info name").text(), row.get("info value").text());
        }
        boolean isPython = "PYTHON".equalsIgnoreCase(facts.get("function language"));
        return new CatalogFunctionImpl(facts.getOrDefault("class name", path), isPython ? FunctionLanguage.PYTHON : FunctionLanguage.JAVA);
    }

    /** The name by which SQL calls the function of an expression. */
    String nameFor(CallExpression call) {
        declareFor("");
        FunctionDefinition definition = call.getFunctionDefinition();
        Optional<FunctionIdentifier> name = call.getFunctionIdentifier();
        if (name.isPresent() && !dropped.contains(definition)) {
            return name.get().toList().stream().map(Names::quote).collect(Collectors.joining("."));
        }
        UserDefinedFunction function = unwrap(definition, definition.toString());
        String stem = function instanceof PythonFunction ? function.toString() : function.getClass().getSimpleName();
        return inline.computeIfAbsent(Base64.getEncoder().encodeToString(serialize(function)), content -> {
            String hidden = sql.newHiddenName(stem.replaceAll("\\W", ""));
            sql.define("CREATE " + head(hidden) + body(function, hidden));
            return Names.quote(hidden);
        });
    }

    /** Lets functions that are given by a class name find their class in the program's jar. */
    void addJars() {
        if (!hasJars) {
            Session session = Session.get();
            sql.define(Session.runtimeSetting() + session.jars().stream().map(jar -> ";\nADD JAR " + session.literal(jar))
                    .collect(Collectors.joining()));
            hasJars = true;
        }
    }

    /** Lets tables and catalogs find the factories in the program's jar. A jar without any is not uploaded for this. */
    void addConnectorJars() {
        if (!hasJars && Session.get().jars().stream().anyMatch(Functions::hasFactories)) {
            addJars();
        }
    }

    private static boolean hasFactories(Path jar) {
        try (ZipFile file = new ZipFile(jar.toFile())) {
            return file.getEntry("META-INF/services/" + Factory.class.getName()) != null;
        } catch (IOException failure) {
            throw new UncheckedIOException(failure);
        }
    }

    /** What follows the name in CREATE FUNCTION. */
    String body(CatalogFunction function, String name) {
        if (function instanceof FunctionCatalog.InlineCatalogFunction object) {
            return body(unwrap(object.getDefinition(), name), name);
        }
        boolean isPython = function.getFunctionLanguage() == FunctionLanguage.PYTHON;
        if (!isPython) {
            addJars();
        }
        String resources = function.getFunctionResources().stream()
                .map(resource -> resource.getResourceType() + " " + Session.literal(resource.getUri())).collect(Collectors.joining(", "));
        return " AS " + Session.literal(function.getClassName()) + " LANGUAGE " + (isPython ? "PYTHON" : "JAVA")
                + (resources.isEmpty() ? "" : " USING " + resources);
    }

    private String body(UserDefinedFunction function, String name) {
        if (function instanceof PythonFunction) {
            return " AS " + Session.literal(function.toString().replaceAll("\\W", "_")) + " LANGUAGE PYTHON USING FILE "
                    + writeFile(name, ".pyflink", PythonFunctions.pack(function, types));
        }
        addJars();
        String body = " AS " + Session.literal(function.getClass().getName()) + " LANGUAGE JAVA";
        return UserDefinedFunctionHelper.isClassNameSerializable(function) ? body
                : body + " USING FILE " + writeFile(name, ".ser", serialize(function));
    }

    /** The file's name has a checksum, so that two definitions of one function do not share a file. */
    private static String writeFile(String name, String ending, byte[] content) {
        String checksum = UUID.nameUUIDFromBytes(content).toString().substring(0, 8);
        return Session.get().writeFile(name.replaceAll("\\W", "_") + "-" + checksum + ending, content);
    }

    private static byte[] serialize(UserDefinedFunction function) {
        try {
            return InstantiationUtil.serializeObject(function);
        } catch (IOException failure) {
            throw Errors.invalid(function.getClass().getName() + " cannot be serialized (" + failure + "); make that field transient");
        }
    }

    @SuppressWarnings("deprecation") // the wrappers of registerFunction
    private static UserDefinedFunction unwrap(FunctionDefinition definition, String name) {
        Object function = definition;
        if (definition instanceof ScalarFunctionDefinition scalar) {
            function = scalar.getScalarFunction();
        } else if (definition instanceof TableFunctionDefinition table) {
            function = table.getTableFunction();
        } else if (definition instanceof AggregateFunctionDefinition aggregate) {
            function = aggregate.getAggregateFunction();
        }
        if (function instanceof TemporalTableFunction) {
            throw Errors.unsupported("the temporal table function " + name, "join the table FOR SYSTEM_TIME AS OF instead");
        }
        if (definition.getKind() == FunctionKind.TABLE_AGGREGATE) {
            throw Errors.unsupported("the table aggregate function " + name, "return an ARRAY from an aggregate function, and UNNEST it");
        }
        if (function instanceof UserDefinedFunction known) {
            return known;
        }
        throw Errors.unsupported("the function definition " + name, "extend ScalarFunction, TableFunction or AggregateFunction");
    }
}
