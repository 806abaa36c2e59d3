import java.lang.reflect.InvocationTargetException;

/** Runs several programs in one JVM, each under a heading. A program that fails does not stop the others. */
public final class Suite {
    private Suite() {}

    public static void main(String[] names) throws ReflectiveOperationException {
        for (String name : names) {
            System.out.println("=== " + name);
            System.out.flush();
            try {
                Class.forName(name).getMethod("main", String[].class).invoke(null, (Object) new String[0]);
            } catch (InvocationTargetException failure) {
                System.out.println("FAILED: " + failure.getCause());
                failure.getCause().printStackTrace();
            }
        }
        System.exit(0);
    }
}
