package weir.host;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.function.Consumer;
import org.apache.flink.runtime.execution.Environment;
import org.apache.flink.streaming.api.operators.StreamOperator;
import org.apache.flink.streaming.runtime.tasks.StreamTask;
import org.apache.flink.streaming.runtime.tasks.StreamTaskActionExecutor;
import org.apache.flink.streaming.runtime.tasks.mailbox.Mail;
import org.apache.flink.streaming.runtime.tasks.mailbox.TaskMailbox;
import org.apache.flink.streaming.runtime.tasks.mailbox.TaskMailboxImpl;

/**
 * The StreamTask that Flink's operators ask for their mailbox, timers and environment. It is never
 * started: the engine's commands drive the operators, and they run its mails between records.
 */
final class ChainTask extends StreamTask<Object, StreamOperator<Object>> {
    private final TaskMailbox mailbox;
    private volatile Throwable failure;

    private ChainTask(Environment environment, TaskMailbox mailbox, Consumer<Throwable> onFault) throws Exception {
        super(environment, null, (thread, fault) -> onFault.accept(fault), StreamTaskActionExecutor.IMMEDIATE, mailbox);
        this.mailbox = mailbox;
    }

    /** The calling thread becomes the one that runs the mails. */
    static ChainTask create(ChainEnvironment services, Engine engine) throws Exception {
        TaskMailbox mailbox = new TaskMailboxImpl(Thread.currentThread()) {
            @Override
            public void put(Mail mail) {
                super.put(mail);
                engine.wake();
            }
        };
        services.onFailure(fault -> fail(mailbox, fault));
        return new ChainTask(implement(Environment.class, services::answer), mailbox, fault -> fail(mailbox, fault));
    }

    /** Implements one of Flink's internal interfaces, whose methods differ between its versions. */
    static <T> T implement(Class<T> type, Answers answers) {
        InvocationHandler handler = (self, method, arguments) ->
                method.getDeclaringClass() == Object.class ? method.invoke(answers, arguments) : answers.answer(method, arguments);
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
    }

    interface Answers {
        Object answer(Method method, Object[] arguments) throws Exception;
    }

    /** The mail has the highest priority, so that an operator that waits in yield() fails too. */
    private static void fail(TaskMailbox mailbox, Throwable fault) {
        try {
            mailbox.put(new Mail(() -> Faults.<RuntimeException>rethrow(fault), TaskMailbox.MAX_PRIORITY, "failure"));
        } catch (TaskMailbox.MailboxClosedException e) {
            // The chain has been closed.
        }
    }

    /** Fails the chain from any thread. */
    void fail(Throwable fault) {
        failure = fault;
        fail(mailbox, fault);
    }

    /** For a wait in which no mails may run. */
    void throwIfFailed() {
        if (failure != null) {
            throw Faults.<RuntimeException>rethrow(failure);
        }
    }

    boolean isOnChainThread() {
        return mailbox.isMailboxThread();
    }

    /** Returns false if there was none. */
    boolean runOneMail() throws Exception {
        Mail mail = mailbox.tryTake(TaskMailbox.MIN_PRIORITY).orElse(null);
        if (mail != null) {
            mail.run();
        }
        return mail != null;
    }

    @Override
    protected void init() {
        throw new IllegalStateException("a chain's task is never started");
    }

    @Override
    public void handleAsyncException(String message, Throwable fault) {
        fail(fault);
    }

    /** A source must return after each record, so that the chain can end its command in time. */
    @Override
    public CanEmitBatchOfRecordsChecker getCanEmitBatchOfRecords() {
        return () -> false;
    }
}
