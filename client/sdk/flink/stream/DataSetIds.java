package weir.flink.stream;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.HashMap;
import java.util.Map;
import org.apache.flink.util.AbstractID;

/** Numbers the data sets of a job. Flink gives them random ids, with which an unchanged program would never have the same plan twice. */
final class DataSetIds {
    private final Map<AbstractID, AbstractID> numbered = new HashMap<>();

    AbstractID numberOf(AbstractID random) {
        return numbered.computeIfAbsent(random, id -> new AbstractID(0, numbered.size() + 1));
    }

    /** Replaces the bytes of each id, since Flink has already serialized them into the operators' configurations. */
    byte[] replaceIn(byte[] plan) {
        String bytes = textOf(plan);
        for (Map.Entry<AbstractID, AbstractID> id : numbered.entrySet()) {
            bytes = bytes.replace(textOf(id.getKey().getBytes()), textOf(id.getValue().getBytes()));
        }
        return bytes.getBytes(ISO_8859_1);
    }

    private static String textOf(byte[] bytes) {
        return new String(bytes, ISO_8859_1);
    }
}
