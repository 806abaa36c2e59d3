package weir.flink.stream;

import org.apache.flink.shaded.guava31.com.google.common.hash.Hashing;

/** The hash function of Flink's operator ids. Each runtime has it in another package. */
final class Murmur3 {
    private Murmur3() {}

    static byte[] hash(byte[] bytes) {
        return Hashing.murmur3_128(0).hashBytes(bytes).asBytes();
    }
}
