package weir.plan;

import java.io.IOException;
import org.apache.flink.core.fs.FSDataInputStream;

/** The files of a savepoint of Flink, which a daemon hands out in pieces (common/store/flink_savepoint.h). */
public interface SavepointFiles {
    int FIRST_PIECE_BYTES = 32 << 10;
    int PIECE_BYTES_MAX = 1 << 20;

    /** It has fewer bytes than were asked for only at the end of its file. */
    record Piece(long fileBytes, byte[] bytes) {}

    Piece read(String name, long offset, int length);

    /** The pieces grow while the reader does not seek, since many readers need only a header. */
    default FSDataInputStream open(String name) {
        return new FSDataInputStream() {
            private byte[] piece = {};
            private long pieceOffset;
            private int at;

            private boolean fill() {
                if (at == piece.length) {
                    pieceOffset += at;
                    at = 0;
                    int length = Math.max(FIRST_PIECE_BYTES, Math.min(PIECE_BYTES_MAX, 2 * piece.length));
                    piece = SavepointFiles.this.read(name, pieceOffset, length).bytes();
                }
                return at < piece.length;
            }

            @Override
            public int read() {
                return fill() ? piece[at++] & 0xff : -1;
            }

            @Override
            public int read(byte[] into, int start, int length) {
                if (length == 0 || !fill()) {
                    return length == 0 ? 0 : -1;
                }
                int count = Math.min(length, piece.length - at);
                System.arraycopy(piece, at, into, start, count);
                at += count;
                return count;
            }

            @Override
            public void seek(long offset) throws IOException {
                if (offset < 0) {
                    throw new IOException("an offset in " + name + " is negative");
                }
                if (offset < pieceOffset || offset > pieceOffset + piece.length) {
                    piece = new byte[0];
                    pieceOffset = offset;
                }
                at = (int) (offset - pieceOffset);
            }

            @Override
            public long getPos() {
                return pieceOffset + at;
            }
        };
    }
}
