package weir.flink;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** The connection to the weir process. Each request is one line, and so is its answer. Any thread may call. */
final class Link {
    /** An interrupt closes a channel, so the program's own threads never touch it. */
    private final ExecutorService thread = Executors.newSingleThreadExecutor(task -> {
        Thread made = new Thread(task, "weir-session");
        made.setDaemon(true);
        return made;
    });
    private final BufferedReader in;
    private final OutputStream out;

    Link(String path) throws IOException {
        SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(path));
        in = new BufferedReader(new InputStreamReader(Channels.newInputStream(channel), StandardCharsets.UTF_8));
        out = Channels.newOutputStream(channel);
    }

    String call(String request) {
        return CompletableFuture.supplyAsync(() -> exchange(request), thread).join();
    }

    /** Once weir has ended, nobody is left to run the program's jobs or to report its errors. */
    private String exchange(String request) {
        String answer;
        try {
            out.write((request + "\n").getBytes(StandardCharsets.UTF_8));
            answer = in.readLine();
        } catch (IOException closed) {
            answer = null;
        }
        if (answer == null) {
            Runtime.getRuntime().halt(1);
        }
        return answer;
    }
}
