package contract;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The callbacks of one instance of an operator or coordinator, as lines of a file of its own. */
record Trace(Path file) {
    /** The file's name has the job's phase, the role, the subtask and the attempt. */
    static Trace open(String prefix, String role, int subtask, int attempt) {
        return new Trace(Path.of(prefix + "." + role + "." + subtask + "." + attempt + ".trace"));
    }

    synchronized void add(Object... words) {
        try {
            Files.writeString(file, Stream.of(words).map(String::valueOf).collect(Collectors.joining(" ", "", "\n")), StandardOpenOption.CREATE,
                    StandardOpenOption.APPEND);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
