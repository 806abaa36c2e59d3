package weir.flink.table;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.apache.flink.table.api.SqlParserException;
import org.apache.flink.table.catalog.UnresolvedIdentifier;
import weir.flink.Refusal;

/** Reads and writes the identifiers of SQL. */
final class Names {
    /** Begins the names of objects that the program has left without one. Lists omit them. */
    static final String HIDDEN = "weir__";

    private static final Pattern PART = Pattern.compile("\\G\\s*(?:`((?:[^`]|``)+)`|([\\p{L}_$][\\p{L}\\p{N}_$]*))\\s*(\\.|\\z)");

    private Names() {}

    static String quote(String name) {
        return "`" + name.replace("`", "``") + "`";
    }

    static String quoteAll(List<String> names) {
        return names.stream().map(Names::quote).collect(Collectors.joining(", "));
    }

    static UnresolvedIdentifier parse(String path) {
        List<String> parts = new ArrayList<>();
        for (Matcher part = PART.matcher(path); part.find(); ) {
            parts.add(part.group(1) != null ? part.group(1).replace("``", "`") : part.group(2));
            if (part.group(3).isEmpty()) {
                return UnresolvedIdentifier.of(parts);
            }
        }
        String message = "\"" + path + "\" is not a valid name; put it in backticks";
        throw new SqlParserException(message, new Refusal(message));
    }

    /** True if the text has the name as a whole word, in any case. A string or a column may match too. */
    static boolean mentions(String text, String name) {
        String word = "(?<![\\p{L}\\p{N}_$])" + Pattern.quote(name.replace("`", "``")) + "(?![\\p{L}\\p{N}_$])";
        return Pattern.compile(word, Pattern.CASE_INSENSITIVE | Pattern.UNICODE_CASE).matcher(text).find();
    }
}
