package weir.host;

import java.util.ArrayList;
import java.util.List;

/** One host in the sense of the protocol. It answers the requests of one task, one after the other. */
final class Connection implements Runnable {
    private static final int VERSION = 2;

    private final Frames frames;
    private final Out answer = new Out();
    /** The open functions by their handles. A closed one is null. */
    private final List<Runner> runners = new ArrayList<>();
    /** The call and the runner that the present request is about, as far as they are known. */
    private Call call;
    private Runner runner;

    Connection(Frames frames) {
        this.frames = frames;
    }

    @Override
    public void run() {
        try {
            while (true) {
                serve(frames.receive());
            }
        } catch (Frames.Ended e) {
            // The task has ended.
        } finally {
            frames.close();
        }
    }

    private void serve(In request) {
        call = null;
        runner = null;
        try {
            Frames.begin(answer);
            switch (request.kind) {
                case Frames.HELLO -> greet(request);
                case Frames.DESCRIBE -> answerQuestion(request);
                case Frames.OPEN -> open(request);
                case Frames.OPEN_CHAIN -> serveChain(request);
                case Frames.CLOSE -> close(request.i32());
                default -> select(request.i32()).serve(request, answer);
            }
            if (request.kind != Frames.SUBMIT) {
                frames.send(Frames.DONE, answer);
            }
        } catch (Frames.Ended e) {
            throw e;
        } catch (Throwable fault) {
            frames.send(Frames.FAILED, Faults.frame(fault, runner == null ? Frames.NONE : runner.row, call, request.kind == Frames.OPEN_CHAIN));
        }
    }

    private void greet(In request) {
        int lowest = request.i32();
        if (lowest > VERSION) {
            throw new Refusal("the Java host speaks version %d of the protocol, and the engine %d or later", VERSION, lowest);
        }
        TableApi.checkJars();
        answer.i32(VERSION).text("Java " + System.getProperty("java.version"));
    }

    private void readCall(In request) throws Exception {
        call = Call.read(request);
        Thread.currentThread().setContextClassLoader(call.loader());
    }

    private void answerQuestion(In request) throws Exception {
        readCall(request);
        if (call.request().isEmpty()) {
            Runner.of(Binding.of(call), frames).writeDescription(answer);
        } else {
            answer.text(HostedTables.answer(call));
        }
    }

    private void open(In request) throws Exception {
        readCall(request);
        Runner opened = Runner.of(Binding.of(call), frames);
        opened.open(TaskContext.read(request, call));
        answer.i32(runners.size());
        runners.add(opened);
        opened.writeDescription(answer);
    }

    /** A chain has the connection to itself until it is closed. */
    private void serveChain(In request) throws Exception {
        readCall(request);
        new ChainServer(frames, call, request).serve();
    }

    private void close(int handle) throws Exception {
        Runner closed = select(handle);
        runners.set(handle, null);
        closed.close();
    }

    private Runner select(int handle) {
        runner = runners.get(handle);
        runner.row = Frames.NONE;
        call = runner.binding.call;
        Thread.currentThread().setContextClassLoader(call.loader());
        return runner;
    }
}
