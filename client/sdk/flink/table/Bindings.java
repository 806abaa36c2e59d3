package weir.flink.table;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * Guards against a difference between the Table API and SQL. On Flink, a Table object keeps some of the
 * definitions that it was built from. Its SQL only names them, and would silently read their replacements.
 */
final class Bindings {
    private record View(String text, long since) {}

    private final Map<String, Long> changedAt = new HashMap<>();
    private final Map<String, View> views = new HashMap<>();
    private long now;

    /** A logical time, which advances with each change. */
    long now() {
        return now;
    }

    /** The name was dropped or altered, or a temporary object now hides it. */
    void change(String name) {
        changedAt.put(name, ++now);
        views.remove(name);
    }

    /** A view was created from a Table object. */
    void addView(String name, String text) {
        views.put(name, new View(text, now));
    }

    /** Refuses a text that uses a name which has changed since that time, directly or through such a view. */
    void check(String text, long since) {
        if (!changedAt.isEmpty()) {
            check(text, since, new HashSet<>());
        }
    }

    private void check(String text, long since, Set<String> visited) {
        String code = text.replaceAll("(?m)^-- weir:line .*$", "");
        changedAt.forEach((name, time) -> {
            if (time > since && Names.mentions(code, name)) {
                throw Errors.unsupported("a Table that was built before " + Names.quote(name) + " was dropped, altered or hidden",
                        "give the new definition another name, or run the Table first");
            }
        });
        views.forEach((name, view) -> {
            if (Names.mentions(code, name) && visited.add(name)) {
                check(view.text(), view.since(), visited);
            }
        });
    }
}
