package ledger;

import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.apache.flink.configuration.ConfigOption;
import org.apache.flink.table.catalog.Catalog;
import org.apache.flink.table.catalog.CatalogBaseTable;
import org.apache.flink.table.catalog.CatalogPropertiesUtil;
import org.apache.flink.table.catalog.GenericInMemoryCatalog;
import org.apache.flink.table.catalog.ObjectPath;
import org.apache.flink.table.catalog.ResolvedCatalogTable;
import org.apache.flink.table.factories.CatalogFactory;
import org.apache.flink.table.factories.Factory;
import org.apache.flink.table.factories.FactoryUtil;

/** A catalog of ledgers with one database, `books`. Each table is a folder below the path, with its definition in `.table`. */
public final class Shelf implements CatalogFactory {
    @Override
    public String factoryIdentifier() {
        return "shelf";
    }

    @Override
    public Set<ConfigOption<?>> requiredOptions() {
        return Set.of(Ledger.PATH);
    }

    @Override
    public Set<ConfigOption<?>> optionalOptions() {
        return Set.of(Ledger.PASSWORD);
    }

    @Override
    public Catalog createCatalog(Context context) {
        FactoryUtil.CatalogFactoryHelper helper = FactoryUtil.createCatalogFactoryHelper(this, context);
        helper.validate();
        Ledger.logIn(helper.getOptions().get(Ledger.PATH), helper.getOptions().get(Ledger.PASSWORD));
        return new Books(context.getName(), Path.of(helper.getOptions().get(Ledger.PATH)));
    }

    private static final class Books extends GenericInMemoryCatalog {
        private final Path root;

        Books(String name, Path root) {
            super(name, "books");
            this.root = root;
        }

        private String definitionOf(String name) {
            return Lines.read(root.resolve(name).resolve(".table"));
        }

        @Override
        public Optional<Factory> getFactory() {
            return Optional.of(new Ledger());
        }

        @Override
        public List<String> listTables(String database) {
            return Lines.list(root).stream().map(folder -> folder.getFileName().toString()).filter(name -> !definitionOf(name).isEmpty()).toList();
        }

        @Override
        public boolean tableExists(ObjectPath table) {
            return !definitionOf(table.getObjectName()).isEmpty();
        }

        @Override
        public CatalogBaseTable getTable(ObjectPath table) {
            Map<String, String> properties = new HashMap<>(Map.of(Ledger.PATH.key(), root.resolve(table.getObjectName()).toString()));
            definitionOf(table.getObjectName()).lines().map(line -> line.split("=", 2)).forEach(pair -> properties.put(pair[0], pair[1]));
            return CatalogPropertiesUtil.deserializeCatalogTable(properties);
        }

        @Override
        public void createTable(ObjectPath table, CatalogBaseTable definition, boolean ignoresExisting) {
            Lines.write(root.resolve(table.getObjectName()).resolve(".table"), CatalogPropertiesUtil.serializeCatalogTable((ResolvedCatalogTable) definition)
                    .entrySet().stream().map(Object::toString).collect(Collectors.joining("\n")));
        }

        @Override
        public void dropTable(ObjectPath table, boolean ignoresMissing) {
            Lines.write(root.resolve(table.getObjectName()).resolve(".table"), "");
        }
    }
}
