package weir.flink;

/** Weir cannot do what the program asks for. The user sees the message without a stack trace. */
public class Refusal extends RuntimeException {
    private static final long serialVersionUID = 1;

    public Refusal(String message) {
        super(message);
    }
}
