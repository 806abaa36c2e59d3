package weir.host;

import java.util.List;

/**
 * What the engine tells a chain about the task that runs it.
 *
 * @param producers the parallelism at the other end of each input edge
 * @param consumers the parallelism at the other end of each port
 * @param onlyCommits the attempt processes no row, and only publishes the restored checkpoint's output
 */
record Subtask(
        String jobName,
        int index,
        int parallelism,
        String uid,
        String jobId,
        int attempt,
        int keyGroups,
        boolean takesCheckpoints,
        boolean onlyCommits,
        int[] producers,
        int[] consumers) {

    /** The part of OPEN_CHAIN that follows the call. */
    record Opening(String jobName, int index, int parallelism) {
        static Opening read(In in) {
            return new Opening(in.text(), in.i32(), in.i32());
        }
    }

    /** The operator state that one subtask had in the restored checkpoint. */
    record Part(int subtask, int parallelism, byte[] bytes) {
        static List<Part> readAll(In in) {
            return in.list(part -> new Part(part.i32(), part.i32(), part.bytes()));
        }
    }

    /** Reads START, up to the parts. */
    static Subtask read(Opening opening, In in) {
        return new Subtask(opening.jobName(), opening.index(), opening.parallelism(), in.text(), in.text(), in.i32(), in.i32(),
                in.u8() != 0, in.u8() != 0, in.ints(), in.ints());
    }
}
