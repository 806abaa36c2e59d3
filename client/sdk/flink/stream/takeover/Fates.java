package weir.flink.stream;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import weir.flink.Refusal;
import weir.flink.Session;

/** What becomes of each state when a job takes over from Flink. `weir plan` prints the list, and `weir run` acts on it. */
final class Fates {
    enum Fate { KEPT, CONVERTED, NEW, LOST, INCOMPATIBLE }

    /** The size is negative for a new state. */
    private record Line(Fate fate, String operator, String title, long bytes, String why) {
        String name() {
            return fate.name().toLowerCase(Locale.ROOT);
        }

        String sentence() {
            return "the state of " + operator + ", " + title + ", is " + name() + (why.isEmpty() ? "" : ": " + why);
        }
    }

    private final List<Line> lines = new ArrayList<>();

    void add(Fate fate, SavedOperator saved, String title, String why) {
        lines.add(new Line(fate, saved.id(), title, saved.saved().getStateSize(), why));
    }

    void addNew(Step step) {
        String uid = step.node().getTransformationUID();
        lines.add(new Line(Fate.NEW, uid != null ? uid : "-", step.name(), -1, ""));
    }

    private String sentencesOf(Fate fate) {
        return lines.stream().filter(line -> line.fate == fate).map(Line::sentence).collect(Collectors.joining("\n"));
    }

    /** Throws if the job must not start, unless the command only reports. */
    void deliver(Session session, SavepointFolder folder) {
        boolean isIncompatible = !sentencesOf(Fate.INCOMPATIBLE).isEmpty();
        String refusal = isIncompatible ? sentencesOf(Fate.INCOMPATIBLE) : folder.allowsLoss() ? "" : sentencesOf(Fate.LOST);
        String advice = isIncompatible ? "`weir run -s` refuses this job, also with -n."
                : "`weir run -s` refuses this job. Use the jar and the arguments that Flink has run,\nor start without the lost state by -n.";
        if (!refusal.isEmpty() && !folder.onlyReports()) {
            throw new Refusal("the job cannot continue from Flink's savepoint " + folder.path() + "\n" + refusal + (isIncompatible ? ""
                    : "\nuse the jar and the arguments that Flink has run, or start without that state by -n"));
        }
        Map<String, Object> plan = new TreeMap<>(Map.of("changes", List.of(), "ofFlink", true));
        plan.put("states", lines.stream().map(line -> Map.of("fate", line.name(), "operator", line.operator, "title", line.title,
                "bytes", line.bytes, "why", line.why)).toList());
        plan.put("refusal", null);
        if (!refusal.isEmpty()) {
            plan.putAll(Map.of("refusal", refusal, "advice", advice));
        }
        session.call("takeover", Map.of("plan", plan));
        if (!folder.onlyReports()) {
            lines.stream().filter(line -> line.fate == Fate.NEW || line.fate == Fate.LOST).map(Line::sentence).forEach(session::notice);
        }
    }
}
