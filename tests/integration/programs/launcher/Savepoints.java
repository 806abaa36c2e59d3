import org.apache.flink.api.common.JobStatus;
import org.apache.flink.core.execution.JobClient;
import org.apache.flink.core.execution.SavepointFormatType;

public class Savepoints {
    public static void main(String[] arguments) throws Exception {
        JobClient job = Numbers.define(arguments[0]).executeSql("INSERT INTO written SELECT n, 'a' FROM numbers").getJobClient().orElseThrow();
        while (job.getJobStatus().get() != JobStatus.RUNNING) {
            Thread.sleep(10);
        }
        System.out.println(job.triggerSavepoint(arguments[1], SavepointFormatType.CANONICAL).get());
        System.out.println(job.stopWithSavepoint(false, arguments[1], SavepointFormatType.CANONICAL).get());
        System.out.println(job.getJobExecutionResult().get().getJobID().equals(job.getJobID()));
    }
}
