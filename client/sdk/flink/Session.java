package weir.flink;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Set;
import java.util.function.Supplier;

/**
 * The program's connection to the weir command that has started it (client/flink/flink_session.h).
 * A JVM has one session, which any thread may use. What Weir refuses is thrown as a {@link Refusal}.
 */
public final class Session {
    /** How a step of the job runs, for `weir check`. */
    public enum Placement { NATIVE, HOSTED, REFUSED }

    /** What a statement starts. While the command records, the first job of any kind ends the program. */
    public enum Starts { NOTHING, QUERY, JOB }

    private static Session instance;

    private final Link link;
    private final Json command;
    private final Set<String> notices = new HashSet<>();
    private volatile Class<?> mainClass;

    private Session(String socket) throws IOException {
        link = new Link(socket);
        command = call("hello", Map.of());
    }

    public static synchronized Session get() {
        if (instance == null) {
            try {
                instance = new Session(System.getProperty("weir.session"));
            } catch (IOException failure) {
                throw new UncheckedIOException("cannot connect to the weir command", failure);
            }
        }
        return instance;
    }

    // --- the command ---

    /** The program's file, as the user has named it. */
    public String program() {
        return command.get("program").text();
    }

    /** The user's jars. A Python program has none. */
    public List<Path> jars() {
        return program().endsWith(".jar") ? List.of(Path.of(program()).toAbsolutePath()) : List.of();
    }

    /** The class whose main method runs. */
    public Class<?> mainClass() {
        return mainClass;
    }

    void setMainClass(Class<?> type) {
        mainClass = type;
    }

    /** A private folder, which lasts until the command has uploaded what the scripts name. */
    public Path folder() {
        return Path.of(command.get("folder").text());
    }

    /** The value of -p. Weir applies it to every job. */
    public OptionalInt parallelism() {
        int given = (int) command.get("parallelism").number();
        return given > 0 ? OptionalInt.of(given) : OptionalInt.empty();
    }

    /** The values of -D, which are the defaults of the program's configuration. */
    Map<String, String> settings() {
        Map<String, String> settings = new HashMap<>();
        for (String pair : command.get("settings").texts()) {
            String[] parts = pair.split("=", 2);
            if (parts.length < 2) {
                throw new Refusal("-D " + pair + ": expected KEY=VALUE");
            }
            settings.put(parts[0], parts[1]);
        }
        return settings;
    }

    /** True with -d. */
    public boolean isDetached() {
        return command.get("detached").isTrue();
    }

    /** True if a TaskManager runs the program for POST /jars/ID/run. */
    boolean isUploaded() {
        return command.get("uploaded").isTrue();
    }

    /** True for `weir check`, `release`, `plan` and `apply`, which execute nothing. */
    public boolean isRecording() {
        return command.get("recording").isTrue();
    }

    // --- writing scripts ---

    /** The SQL literal of a text. */
    public static String literal(String text) {
        return "'" + text.replace("'", "''") + "'";
    }

    /** The statement that runs a job's Java code on this JVM's version of Flink. */
    public static String runtimeSetting() {
        return "SET 'functions.java.flink' = " + literal(Flink.VERSION);
    }

    /** The literal by which a script names a file after JAR or FILE. It is the same in every run. */
    public String literal(Path file) {
        Path absolute = file.toAbsolutePath().normalize();
        Path home = Path.of(program()).toAbsolutePath().normalize().getParent();
        if (absolute.startsWith(folder().normalize())) {
            return literal("program:/" + folder().normalize().relativize(absolute));
        }
        return literal((absolute.startsWith(home) ? home.relativize(absolute) : absolute).toString());
    }

    /** Writes a file into the private folder, and returns its literal. */
    public String writeFile(String name, byte[] content) {
        try {
            return literal(Files.write(folder().resolve(name), content));
        } catch (IOException failure) {
            throw new UncheckedIOException(failure);
        }
    }

    /** A comment line that attributes the SQL after it to the line of the program that is running. */
    public String mark() {
        return "-- weir:line " + Caller.place().orElse(program() + ":0").replaceAll("[\r\n]", " ") + "\n";
    }

    // --- running them ---

    /** Call it before a job is translated. It may end this JVM, to run the program on the runtime of the job that it continues. */
    public void announceJob(Supplier<String> name) {
        if (command.get("provisional").isTrue()) {
            call("announce", Map.of("name", name.get()));
        }
    }

    /**
     * Runs statements in a SQL session, which is empty at first. The answer has the "session" that they
     * leave, and the "result" of the last statement, as in the answer of POST /sql.
     */
    public Json execute(String sqlSession, String statements, Starts starts) {
        return call("sql", Map.of("session", sqlSession, "text", statements, "job", starts != Starts.NOTHING,
                "restores", starts == Starts.JOB));
    }

    // --- telling the user ---

    /** Prints a warning, unless it was printed before. */
    public synchronized void notice(String text) {
        if (notices.add(text)) {
            call("notice", Map.of("text", text));
        }
    }

    /** Adds a line to what `weir check` prints. The reason may be empty. Report steps before the job is submitted. */
    public void step(String name, Placement placement, String reason) {
        if (isRecording()) {
            call("step", Map.of("step", Map.of("name", name, "runs", placement.name().toLowerCase(Locale.ROOT), "reason", reason)));
        }
    }

    /** Sends one of the requests that docs/internals/host-protocol.md lists. */
    public Json call(String request, Map<String, ?> arguments) {
        Map<String, Object> object = new HashMap<>(arguments);
        object.put("do", request);
        System.out.flush();
        Json answer = Json.parse(link.call(Json.write(object)));
        if (!answer.get("errors").items().isEmpty()) {
            throw new Refusal(String.join("\n", answer.get("errors").texts()));
        }
        return answer;
    }
}
