package weir.flink;

import java.util.Optional;

/** Finds the line of the user's program that is running. */
public final class Caller {
    private static volatile String pythonPlace;

    private Caller() {}

    /** A Python program's lines are not on the JVM's stack, so weir/_pyflink_main.py reports them. */
    public static void setPythonPlace(String place) {
        pythonPlace = place;
    }

    /** Such as "Totals.java:12". */
    public static Optional<String> place() {
        return pythonPlace().or(() -> placeIn(new Throwable()));
    }

    static Optional<String> pythonPlace() {
        return Optional.ofNullable(pythonPlace);
    }

    static Optional<String> placeIn(Throwable thrown) {
        for (StackTraceElement frame : thrown.getStackTrace()) {
            boolean isUsers = ProgramLoader.NAME.equals(frame.getClassLoaderName()) && !frame.getClassName().startsWith("org.apache.flink.");
            if (isUsers && frame.getFileName() != null) {
                return Optional.of(frame.getFileName() + ":" + Math.max(frame.getLineNumber(), 0));
            }
        }
        return Optional.empty();
    }
}
