package weir.flink;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.zip.ZipFile;
import weir.flink.References.Reference;

/**
 * Chooses the runtime for a jar. It runs in a JVM of its own, which has none of Flink's classes.
 *
 * <p>The arguments are a file for the verdict, the jar, and the class paths of the runtimes 1.20 and 2.2,
 * which are empty if not installed. The verdict is a runtime's name, PROVISIONAL, or else why the jar is refused.
 */
public final class RuntimeChoice {
    private static final int OLDEST_MINOR = 13;
    /** Only its overrides make this a jar for 1.20. Up to 0.16.0 it ran on 2.2, so a job may have that runtime's state. */
    private static final String PROVISIONAL = "1.20 or 2.2";

    private RuntimeChoice() {}

    public static void main(String[] arguments) throws IOException {
        String verdict;
        try (ZipFile jar = new ZipFile(arguments[1])) {
            Optional<MavenMetadata.Dependency> flink = MavenMetadata.findFlink(jar);
            verdict = flink.isPresent() ? byVersion(flink.get()) : byReferences(jar, arguments[2], arguments[3]);
        } catch (IOException damaged) {
            verdict = describeDamage(damaged);
        }
        Files.writeString(Path.of(arguments[0]), verdict);
    }

    static String describeDamage(IOException failure) {
        return "is not a valid jar (" + failure.getMessage() + "); build or copy it again";
    }

    private static String byVersion(MavenMetadata.Dependency flink) {
        if (flink.major() < 1 || (flink.major() == 1 && flink.minor() < OLDEST_MINOR)) {
            return "was built for Flink " + flink.major() + "." + flink.minor() + ", but Weir needs 1." + OLDEST_MINOR
                    + " or later; build it for Flink 1.20, or pass --flink 1.20 if only a bundled library names that version";
        }
        if (flink.artifact().endsWith("scala_2.11") || flink.artifact().endsWith("scala-bridge_2.11")) {
            return "was built for Scala 2.11, which is not supported; build it for Scala 2.12 and Flink 1.20";
        }
        return flink.major() == 1 ? "1.20" : "2.2";
    }

    /** A runtime that is not installed is chosen only if no installed one fits. */
    private static String byReferences(ZipFile jar, String classPath1, String classPath2) throws IOException {
        if (classPath1.isEmpty() && classPath2.isEmpty()) {
            return "2.2";
        }
        Set<Reference> references = References.toFlink(jar);
        List<Reference> missing2 = classPath2.isEmpty() ? null : References.findMissing(references, classPath2);
        if (missing2 != null && missing2.isEmpty()) {
            return "2.2";
        }
        int missing1 = classPath1.isEmpty() ? 0 : References.findMissing(references, classPath1).size();
        if (missing2 == null) {
            return missing1 > 0 ? "2.2" : "1.20";
        }
        if (missing1 >= missing2.size()) {
            return "2.2";
        }
        return missing1 < missing2.stream().filter(reference -> !reference.isOverride()).count() ? "1.20" : PROVISIONAL;
    }
}
