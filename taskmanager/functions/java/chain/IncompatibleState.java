package weir.host;

/**
 * The program cannot read a restored state. No restart can help, so the engine fails the job at once,
 * and rolls its release back. The message names the state, and goes to the user as it is.
 */
final class IncompatibleState extends RuntimeException {
    /** Takes the place of the row in the frame FAILED. */
    static final int ROW = -2;

    private static final long serialVersionUID = 1;

    IncompatibleState(String message) {
        super(message);
    }
}
