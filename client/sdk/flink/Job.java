package weir.flink;

import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import org.apache.flink.api.common.JobExecutionResult;
import org.apache.flink.api.common.JobID;
import org.apache.flink.api.common.JobStatus;
import org.apache.flink.core.execution.JobClient;
import org.apache.flink.core.execution.SavepointFormatType;
import org.apache.flink.runtime.client.JobCancellationException;
import org.apache.flink.runtime.client.JobExecutionException;

/** A job that the program has started on Weir. */
public final class Job implements JobClient {
    private static final long PAUSE_MS_MAX = 100;

    private final Session session;
    private final String id;
    private final boolean isBounded;
    private volatile ClassLoader accumulatorLoader; // null: the job has no accumulators
    private Map<String, Object> accumulators;
    private volatile boolean isReleased;
    private Json end; // the last status, once the job has ended
    private CompletableFuture<JobExecutionResult> result;

    /** The result is that of the statement which has started the job. */
    public Job(Session session, Json result) {
        this.session = session;
        this.id = result.get("jobId").text();
        this.isBounded = result.get("bounded").isTrue();
    }

    /** Sleeps between polls. The pause grows with the number of polls that have brought nothing. */
    public static void pause(int polls) throws InterruptedException {
        Thread.sleep(Math.min(2L * (polls + 1), PAUSE_MS_MAX));
    }

    @Override
    public JobID getJobID() {
        return JobID.fromHexString(id);
    }

    @Override
    public CompletableFuture<JobStatus> getJobStatus() {
        return inBackground(() -> stateOf(status()));
    }

    @Override
    public CompletableFuture<Void> cancel() {
        try {
            release();
            if (!stateOf(status()).isGloballyTerminalState()) {
                http("PATCH", "?mode=cancel", "");
            }
            return CompletableFuture.completedFuture(null);
        } catch (Refusal refusal) {
            return CompletableFuture.failedFuture(refusal);
        }
    }

    /** Weir has one format of savepoints, which any later release can restore. */
    @Override
    public CompletableFuture<String> stopWithSavepoint(boolean drains, String directory, SavepointFormatType format) {
        return savepoint("/stop", "targetDirectory", directory, Map.of("drain", drains));
    }

    @Override
    public CompletableFuture<String> triggerSavepoint(String directory, SavepointFormatType format) {
        return savepoint("/savepoints", "target-directory", directory, Map.of());
    }

    /** The job's code may update accumulators, whose classes this loader has. */
    public void expectAccumulators(ClassLoader loader) {
        accumulatorLoader = loader;
    }

    @Override
    public CompletableFuture<Map<String, Object>> getAccumulators() {
        return inBackground(this::accumulators);
    }

    /** Fetching takes a request for each task, so only a program that reads the values pays for it. */
    private synchronized Map<String, Object> accumulators() {
        if (accumulators == null) {
            accumulators = accumulatorLoader == null ? Map.of() : Accumulators.fetch(this, accumulatorLoader);
        }
        return accumulators;
    }

    /** With -d, a program that waits for an unbounded job ends here, and the job keeps running. */
    @Override
    public synchronized CompletableFuture<JobExecutionResult> getJobExecutionResult() {
        if (session.isDetached() && !isBounded && end == null) {
            session.call("leave", Map.of());
        }
        if (result == null) {
            result = inBackground(this::awaitEnd);
        }
        return result;
    }

    /** Calls the HTTP API below /jobs/ID. The body may be empty. */
    public Json http(String method, String path, String body) {
        return session.call("http", Map.of("jobId", id, "method", method, "path", path, "text", body));
    }

    /** Returns the page of a SELECT's rows that begins with this row. The rows before it are dropped. */
    public Json fetch(long from) {
        return session.call("fetch", Map.of("jobId", id, "from", from));
    }

    /** Tells the command not to wait for this job. A SELECT is cancelled, unless it has ended. */
    public void release() {
        isReleased = true;
        session.call("release", Map.of("jobId", id));
    }

    public boolean isReleased() {
        return isReleased;
    }

    private synchronized Json status() {
        if (end != null) {
            return end;
        }
        Json status = session.call("status", Map.of("jobId", id));
        if (stateOf(status).isGloballyTerminalState()) {
            end = status;
        }
        return status;
    }

    private static JobStatus stateOf(Json status) {
        return JobStatus.valueOf(status.get("state").text());
    }

    private JobExecutionResult awaitEnd() throws InterruptedException, JobExecutionException {
        for (int polls = 0; !stateOf(status()).isGloballyTerminalState(); polls++) {
            pause(polls);
        }
        Json status = status();
        if (stateOf(status) == JobStatus.FAILED) {
            throw new JobExecutionException(getJobID(), "Job execution failed.", new Refusal(status.get("failure").text()));
        }
        if (stateOf(status) == JobStatus.CANCELED) {
            throw new JobCancellationException(getJobID(), "Job was cancelled.", new Refusal("job " + id + " was cancelled"));
        }
        return new JobExecutionResult(getJobID(), status.get("duration").number(), Map.of()) {
            @Override
            @SuppressWarnings("unchecked")
            public <T> T getAccumulatorResult(String name) {
                return (T) accumulators().get(name);
            }

            @Override
            public Map<String, Object> getAllAccumulatorResults() {
                return accumulators();
            }
        };
    }

    private CompletableFuture<String> savepoint(String path, String directoryKey, String directory, Map<String, Object> more) {
        Map<String, Object> body = new HashMap<>(more);
        body.put(directoryKey, directory);
        body.put("triggerId", new JobID().toHexString()); // makes the request safe to repeat
        return inBackground(() -> {
            String trigger = http("POST", path, Json.write(body)).get("request-id").text();
            for (int polls = 0; ; polls++) {
                Json operation = http("GET", "/savepoints/" + trigger, "").get("operation");
                if (!operation.get("location").isNull()) {
                    return operation.get("location").text();
                }
                if (!operation.isNull()) {
                    throw new Refusal("the savepoint of job " + id + " has failed: " + operation.get("failure-cause").get("stack-trace").text());
                }
                pause(polls);
            }
        });
    }

    private static <T> CompletableFuture<T> inBackground(Callable<T> work) {
        CompletableFuture<T> future = new CompletableFuture<>();
        Thread thread = new Thread(() -> {
            try {
                future.complete(work.call());
            } catch (Exception failure) {
                future.completeExceptionally(failure);
            }
        }, "weir-job");
        thread.setDaemon(true);
        thread.start();
        return future;
    }
}
