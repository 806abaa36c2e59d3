package weir.flink.table;

import org.apache.flink.table.api.TableException;
import org.apache.flink.table.api.ValidationException;
import weir.flink.Refusal;

/** Wraps refusals in the exceptions that programs expect from Flink's planner. */
final class Errors {
    private Errors() {}

    static ValidationException invalid(String message) {
        return invalid(new Refusal(message));
    }

    static ValidationException invalid(Refusal refusal) {
        return new ValidationException(refusal.getMessage(), refusal);
    }

    static TableException unsupported(String what, String wayOut) {
        Refusal refusal = new Refusal(what + " is not supported; " + wayOut);
        return new TableException(refusal.getMessage(), refusal);
    }
}
