package weir.flink.table;

import java.time.ZoneId;
import java.util.Deque;
import java.util.NoSuchElementException;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.function.Function;
import org.apache.flink.api.common.JobStatus;
import org.apache.flink.core.execution.JobClient;
import org.apache.flink.table.api.TableException;
import org.apache.flink.table.api.internal.ResultProvider;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.data.conversion.DataStructureConverter;
import org.apache.flink.table.data.conversion.DataStructureConverters;
import org.apache.flink.table.types.DataType;
import org.apache.flink.table.utils.print.RowDataToStringConverter;
import org.apache.flink.types.Row;
import org.apache.flink.util.CloseableIterator;
import weir.flink.Job;
import weir.flink.Json;
import weir.flink.Refusal;

/** Fetches the rows of a SELECT page by page, as the program reads them. */
final class SelectResult implements ResultProvider {
    private final Job job;
    private final DataType type;
    private final ZoneId zone;
    private final ClassLoader loader;
    private final Deque<Json> page = new ConcurrentLinkedDeque<>();
    private long next;
    private volatile boolean hasEnded;

    SelectResult(Job job, DataType type, ZoneId zone, ClassLoader loader) {
        this.job = job;
        this.type = type;
        this.zone = zone;
        this.loader = loader;
    }

    @Override
    public ResultProvider setJobClient(JobClient client) {
        return this;
    }

    @Override
    public CloseableIterator<RowData> toInternalIterator() {
        return iterate(row -> row);
    }

    @Override
    public CloseableIterator<Row> toExternalIterator() {
        DataStructureConverter<Object, Object> converter = DataStructureConverters.getConverter(type);
        converter.open(loader);
        return iterate(row -> (Row) converter.toExternal(row));
    }

    @Override
    public RowDataToStringConverter getRowDataStringConverter() {
        return new RowStrings(type.getLogicalType(), zone);
    }

    @Override
    public boolean isFirstRowReady() {
        return awaitRow() || hasEnded;
    }

    private <T> CloseableIterator<T> iterate(Function<RowData, T> convert) {
        JsonRows rows = new JsonRows(zone);
        return new CloseableIterator<>() {
            @Override
            public boolean hasNext() {
                return awaitRow();
            }

            @Override
            public T next() {
                if (!awaitRow()) {
                    throw new NoSuchElementException();
                }
                return convert.apply(rows.read(page.remove(), type.getLogicalType()));
            }

            @Override
            public void close() {
                page.clear();
                end();
            }
        };
    }

    /** Returns false at the end of the result. */
    private synchronized boolean awaitRow() {
        try {
            for (int polls = 0; page.isEmpty() && !hasEnded; polls++) {
                if (polls > 0) {
                    Job.pause(polls);
                }
                fetch();
            }
        } catch (InterruptedException interrupt) {
            Thread.currentThread().interrupt();
            throw new TableException("interrupted while waiting for rows", interrupt);
        }
        return !page.isEmpty();
    }

    /** A query that the program itself has cancelled just has no more rows. */
    private void fetch() {
        Json answer = job.fetch(next);
        page.addAll(answer.get("rows").items());
        next = answer.get("next").number();
        JobStatus state = JobStatus.valueOf(answer.get("state").text());
        boolean hasFailed = state == JobStatus.FAILED || (state == JobStatus.CANCELED && !job.isReleased());
        if (state.isGloballyTerminalState()) {
            end();
        }
        if (hasFailed) {
            Refusal failure = new Refusal(state == JobStatus.FAILED ? "the query failed: " + answer.get("failure").text()
                    : "the query was cancelled");
            throw new TableException(failure.getMessage(), failure);
        }
    }

    private void end() {
        hasEnded = true;
        job.release();
    }
}
