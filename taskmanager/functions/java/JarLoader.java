package weir.host;

import java.io.File;
import java.net.MalformedURLException;
import java.net.URL;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import weir.plan.UpgradingLoader;

/**
 * Loads classes from the user's jars. As in Flink, these jars come before the class path, so that
 * they may bring their own version of a library. Flink's classes and those for logging are shared.
 */
final class JarLoader extends UpgradingLoader {
    private static final List<String> SHARED = List.of("java.", "scala.", "org.apache.flink.", "com.esotericsoftware.kryo",
            "org.apache.hadoop.", "javax.annotation.", "javax.xml", "org.xml", "org.w3c", "org.apache.xerces", "org.slf4j",
            "org.apache.log4j", "org.apache.logging", "org.apache.commons.logging", "ch.qos.logback");
    private static final Map<List<String>, JarLoader> LOADERS = new HashMap<>();

    static {
        registerAsParallelCapable();
    }

    private JarLoader(URL[] jars) {
        super(null, jars, JarLoader.class.getClassLoader());
    }

    /** All tasks get the same loader for the same jars, so that a class is compiled only once. */
    static synchronized JarLoader of(List<String> paths) throws MalformedURLException {
        if (!LOADERS.containsKey(paths)) {
            URL[] jars = new URL[paths.size()];
            for (int i = 0; i < jars.length; i++) {
                jars[i] = new File(paths.get(i)).toURI().toURL();
            }
            LOADERS.put(paths, new JarLoader(jars));
        }
        return LOADERS.get(paths);
    }

    /** True if one of the user's jars has the class. */
    boolean has(String className) {
        return findResource(className.replace('.', '/') + ".class") != null;
    }

    @Override
    protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
        synchronized (getClassLoadingLock(name)) {
            if (findLoadedClass(name) == null && SHARED.stream().noneMatch(name::startsWith) && has(name)) {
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
}
