package org.apache.flink.streaming.api.operators.collect;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.Base64;
import java.util.Collections;
import java.util.Iterator;
import java.util.concurrent.CompletableFuture;
import org.apache.flink.api.common.typeutils.TypeSerializer;
import org.apache.flink.core.execution.JobClient;
import org.apache.flink.core.memory.DataInputDeserializer;
import weir.flink.Job;
import weir.flink.Json;
import weir.flink.Refusal;
import weir.plan.Fields;

/** Hides Flink's class of this name, and reads the records of executeAndCollect() as the result of a SELECT. */
public class CollectResultFetcher<T> {
    private final TypeSerializer<T> serializer;
    private Job job;
    private Iterator<Json> rows = Collections.emptyIterator();
    private long next;
    private boolean hasEnded;

    /** Flink 1.20 calls this constructor. */
    public CollectResultFetcher(AbstractCollectResultBuffer<T> buffer, CompletableFuture<?> operator, String accumulator, long timeoutMs) {
        this(buffer, "", accumulator, timeoutMs);
    }

    public CollectResultFetcher(AbstractCollectResultBuffer<T> buffer, String operator, String accumulator, long timeoutMs) {
        serializer = Fields.get(buffer, "serializer");
    }

    public void setJobClient(JobClient client) {
        job = (Job) client;
    }

    /** Returns null after the last record. */
    public T next() throws IOException {
        for (int polls = 0; !rows.hasNext() && !hasEnded; polls++) {
            fetch(polls);
        }
        return rows.hasNext() ? serializer.deserialize(new DataInputDeserializer(Base64.getDecoder().decode(rows.next().get("data").text()))) : null;
    }

    private void fetch(int polls) throws IOException {
        try {
            if (polls > 0) {
                Job.pause(polls);
            }
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException();
        }
        Json page = job.fetch(next);
        String state = page.get("state").text();
        if (state.equals("FAILED") || state.equals("CANCELED")) {
            throw new IOException(new Refusal(state.equals("FAILED") ? page.get("failure").text() : "the job was cancelled"));
        }
        rows = page.get("rows").items().iterator();
        next = page.get("next").number();
        hasEnded = state.equals("FINISHED");
    }

    public void close() {
        hasEnded = true;
        rows = Collections.emptyIterator();
        if (job != null) {
            job.release();
        }
    }
}
