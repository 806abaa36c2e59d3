package ledger;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.UUID;
import java.util.stream.Stream;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.data.StringData;
import org.apache.flink.table.data.TimestampData;
import org.apache.flink.table.types.logical.LogicalType;

/** The files of a ledger, and the text of its values. A timestamp is written in milliseconds. */
final class Lines {
    private Lines() {}

    static String read(Path file) {
        try {
            return Files.exists(file) ? Files.readString(file) : "";
        } catch (IOException fault) {
            throw new UncheckedIOException(fault);
        }
    }

    static void write(Path file, String text) {
        try {
            Path next = Files.createDirectories(file.getParent()).resolve("." + UUID.randomUUID());
            Files.move(Files.writeString(next, text), file, StandardCopyOption.ATOMIC_MOVE);
        } catch (IOException fault) {
            throw new UncheckedIOException(fault);
        }
    }

    static List<Path> list(Path folder) {
        if (!Files.isDirectory(folder)) {
            return List.of();
        }
        try (Stream<Path> files = Files.list(folder)) {
            return files.filter(file -> !file.getFileName().toString().startsWith(".")).sorted().toList();
        } catch (IOException fault) {
            throw new UncheckedIOException(fault);
        }
    }

    static Object parse(String text, LogicalType type) {
        return text.equals("null") ? null : switch (type.getTypeRoot()) {
            case BIGINT -> Long.valueOf(text);
            case TIMESTAMP_WITHOUT_TIME_ZONE -> TimestampData.fromEpochMillis(Long.parseLong(text));
            default -> StringData.fromString(text);
        };
    }

    static String format(RowData row, List<LogicalType> types) {
        StringBuilder line = new StringBuilder(row.getRowKind().shortString());
        for (int i = 0; i < types.size(); i++) {
            Object value = RowData.createFieldGetter(types.get(i).copy(true), i).getFieldOrNull(row);
            line.append(',').append(value instanceof TimestampData time ? time.getMillisecond() : value);
        }
        return line.append('\n').toString();
    }
}
