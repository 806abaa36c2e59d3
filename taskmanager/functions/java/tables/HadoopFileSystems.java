package weir.host;

import java.lang.reflect.Field;
import java.net.URL;
import java.net.URLClassLoader;
import java.util.Map;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.core.fs.FileSystem;
import org.apache.flink.core.fs.FileSystemFactory;

/**
 * Lets Flink's FileSystem open hdfs:// with the Hadoop of a job's JARs. Flink's adapter lies in the runtime, whose
 * class loader cannot see these JARs, so it is loaded a second time below them.
 */
final class HadoopFileSystems extends URLClassLoader {
    private static final String FACTORY = "org.apache.flink.runtime.fs.hdfs.HadoopFsFactory";

    private static boolean isRegistered;

    private HadoopFileSystems(URL adapter, ClassLoader jars) {
        super(new URL[] {adapter}, jars);
    }

    @SuppressWarnings("unchecked")
    static synchronized void register(JarLoader jars) throws ReflectiveOperationException {
        if (isRegistered || !jars.has("org.apache.hadoop.hdfs.DistributedFileSystem")) {
            return;
        }
        URL adapter = Class.forName(FACTORY, false, jars).getProtectionDomain().getCodeSource().getLocation();
        FileSystemFactory factory = (FileSystemFactory) new HadoopFileSystems(adapter, jars).loadClass(FACTORY).getConstructor().newInstance();
        factory.configure(new Configuration());
        FileSystem.initialize(new Configuration(), null);
        Field factories = FileSystem.class.getDeclaredField("FS_FACTORIES");
        factories.setAccessible(true);
        ((Map<String, FileSystemFactory>) factories.get(null)).putIfAbsent("hdfs", factory);
        isRegistered = true;
    }

    @Override
    protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
        synchronized (getClassLoadingLock(name)) {
            if (findLoadedClass(name) == null && findResource(name.replace('.', '/') + ".class") != null) {
                return findClass(name);
            }
            return super.loadClass(name, resolve);
        }
    }
}
