package weir.flink;

/** The runtime that this jar was compiled for. */
public final class Flink {
    public static final String VERSION = "2.2";

    private Flink() {}
}
