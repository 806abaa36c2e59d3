package weir.flink;

/** The runtime that this jar was compiled for. */
public final class Flink {
    public static final String VERSION = "1.20";

    private Flink() {}
}
