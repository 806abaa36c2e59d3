package weir.flink;

import java.io.IOException;
import java.net.URL;
import java.util.Collections;
import java.util.Enumeration;
import java.util.List;
import weir.plan.UpgradingLoader;

/**
 * Loads the user's jar. As in Flink, the jar comes before the class path, so that it may bring its own
 * version of a library. Flink's classes and those for logging are shared.
 */
final class ProgramLoader extends UpgradingLoader {
    static final String NAME = "program";

    private static final List<String> SHARED = List.of("java.", "scala.", "org.apache.flink.", "com.esotericsoftware.kryo",
            "org.apache.hadoop.", "javax.annotation.", "javax.xml", "org.xml", "org.w3c", "org.apache.xerces", "org.slf4j",
            "org.apache.log4j", "org.apache.logging", "org.apache.commons.logging", "ch.qos.logback", "weir.flink.");

    /** A jar may bundle Flink's planner and table connectors, which Weir replaces. */
    private static final String TABLE_FACTORIES = "META-INF/services/org.apache.flink.table.factories.Factory";

    static {
        registerAsParallelCapable();
    }

    ProgramLoader(URL[] jars) {
        super(NAME, jars, ProgramLoader.class.getClassLoader());
    }

    @Override
    protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
        synchronized (getClassLoadingLock(name)) {
            if (findLoadedClass(name) == null && SHARED.stream().noneMatch(name::startsWith)
                    && findResource(name.replace('.', '/') + ".class") != null) {
                return findClass(name);
            }
            return super.loadClass(name, resolve);
        }
    }

    @Override
    public URL getResource(String name) {
        URL own = findResource(name);
        return own != null ? own : super.getResource(name);
    }

    @Override
    public Enumeration<URL> getResources(String name) throws IOException {
        List<URL> found = Collections.list(name.equals(TABLE_FACTORIES) ? Collections.emptyEnumeration() : findResources(name));
        found.addAll(Collections.list(getParent().getResources(name)));
        return Collections.enumeration(found);
    }
}
