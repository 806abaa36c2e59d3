# promtool test rules weir.rules.test.yaml
rule_files: [weir.rules.yaml]
evaluation_interval: 1m

tests:
  - name: a job fails, and is started again
    interval: 1m
    input_series:
      - {series: 'weir_jobmanager_numFailedJobs{instance="a"}', values: 0 2 0}
    alert_rule_test:
      - {eval_time: 0m, alertname: WeirJobFailed}
      - eval_time: 1m
        alertname: WeirJobFailed
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "Failed jobs: 2. `weir alerts` names them"}
      - {eval_time: 2m, alertname: WeirJobFailed}

  - name: restarts are counted across a change of the leader
    interval: 1m
    input_series:
      - {series: 'flink_jobmanager_job_numRestarts{instance="a", job_id="1", job_name="cars"}', values: 4 5 stale}
      - {series: 'flink_jobmanager_job_numRestarts{instance="b", job_id="1", job_name="cars"}', values: _ _ 6 7+0x15}
    alert_rule_test:
      - {eval_time: 2m, alertname: WeirJobRestarts}
      - eval_time: 3m
        alertname: WeirJobRestarts
        exp_alerts:
          - exp_labels: {severity: warning, job_id: "1", job_name: cars}
            exp_annotations: {summary: cars has restarted 3 times within 10 min}
      - {eval_time: 12m, alertname: WeirJobRestarts}

  - name: a checkpoint must be older than a minute and than five intervals
    interval: 1m
    input_series:
      - {series: 'weir_jobmanager_job_lastCheckpointAge{job_id="1", job_name="often"}', values: 30000 90000}
      - {series: 'weir_jobmanager_job_checkpointInterval{job_id="1", job_name="often"}', values: 1000 1000}
      - {series: 'weir_jobmanager_job_lastCheckpointAge{job_id="2", job_name="seldom"}', values: 30000 90000}
      - {series: 'weir_jobmanager_job_checkpointInterval{job_id="2", job_name="seldom"}', values: 60000 60000}
    alert_rule_test:
      - {eval_time: 0m, alertname: WeirCheckpointTooOld}
      - eval_time: 1m
        alertname: WeirCheckpointTooOld
        exp_alerts:
          - exp_labels: {severity: critical, job_id: "1", job_name: often}
            exp_annotations: {summary: often has completed no checkpoint for 1m 30s}

  - name: neither a SELECT nor a bounded job is behind
    interval: 1m
    input_series:
      - {series: 'weir_jobmanager_job_watermarkLag{job_id="1", job_name="cars"}', values: 45000 45000 2000}
      - {series: 'weir_jobmanager_job_isSelect{job_id="1", job_name="cars"}', values: 0 0 0}
      - {series: 'weir_jobmanager_job_watermarkLag{job_id="2", job_name="select"}', values: 45000 45000 45000}
      - {series: 'weir_jobmanager_job_isSelect{job_id="2", job_name="select"}', values: 1 1 1}
      - {series: 'weir_jobmanager_job_watermarkLag{job_id="3", job_name="files"}', values: 45000 45000 45000}
      - {series: 'weir_jobmanager_job_isBounded{job_id="3", job_name="files"}', values: 1 1 1}
    alert_rule_test:
      - {eval_time: 0m, alertname: WeirJobBehind}
      - eval_time: 1m
        alertname: WeirJobBehind
        exp_alerts:
          - exp_labels: {severity: warning, job_id: "1", job_name: cars}
            exp_annotations: {summary: cars is 45s behind}
      - {eval_time: 2m, alertname: WeirJobBehind}

  - name: a TaskManager is gone, comes back, and then nobody leads
    interval: 1m
    input_series:
      - {series: flink_jobmanager_numRegisteredTaskManagers, values: 1 1 2 stale}
      - {series: weir_jobmanager_numLostTaskManagers, values: 1 1 0 stale}
      - {series: weir_jobmanager_numUnreachableJobManagers, values: 0 0 0 stale}
    alert_rule_test:
      - {eval_time: 0m, alertname: WeirMachineGone}
      - eval_time: 1m
        alertname: WeirMachineGone
        exp_alerts: &gone
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "A TaskManager or a JobManager is gone. `weir cluster` shows the others"}
      - {eval_time: 2m, alertname: WeirMachineGone}
      - {eval_time: 4m, alertname: WeirMachineGone, exp_alerts: *gone}

  - name: a watermark is first in another time zone, and then two days ahead
    interval: 1m
    input_series:
      - {series: 'weir_jobmanager_job_watermarkAhead{job_id="1", job_name="cars"}', values: 28800000 172800000}
    alert_rule_test:
      - {eval_time: 0m, alertname: WeirWatermarkAhead}
      - eval_time: 1m
        alertname: WeirWatermarkAhead
        exp_alerts:
          - exp_labels: {severity: critical, job_id: "1", job_name: cars}
            exp_annotations: {summary: A watermark of cars is 2d 0h 0m 0s ahead of the clock. `weir why` names its split}

  - name: a server refuses for a moment, and then for long
    interval: 1m
    input_series:
      - {series: 'weir_jobmanager_job_refusedTime{job_id="1", job_name="cars"}', values: 3000 63000}
    alert_rule_test:
      - {eval_time: 0m, alertname: WeirServerRefuses}
      - eval_time: 1m
        alertname: WeirServerRefuses
        exp_alerts:
          - exp_labels: {severity: critical, job_id: "1", job_name: cars}
            exp_annotations: {summary: A server has been refusing cars for 1m 3s. `weir why` has its words}

  - name: a table is paused for a minute
    interval: 1m
    input_series:
      - {series: 'weir_jobmanager_job_numPausedTables{job_id="1", job_name="cars"}', values: 0 1 1}
      - {series: 'weir_jobmanager_job_numDifferingTables{job_id="1", job_name="cars"}', values: 0 0 0}
    alert_rule_test:
      - {eval_time: 1m, alertname: WeirTablePausedOrDiffers}
      - eval_time: 2m
        alertname: WeirTablePausedOrDiffers
        exp_alerts:
          - exp_labels: {severity: critical, job_id: "1", job_name: cars}
            exp_annotations: {summary: A table of cars is paused or differs from its source. `weir status` names it}

  - name: the budget is full for five minutes
    interval: 1m
    input_series:
      - {series: 'flink_taskmanager_Status_Flink_Memory_Managed_Used{tm_id="t"}', values: 95 97+0x6}
      - {series: 'flink_taskmanager_Status_Flink_Memory_Managed_Total{tm_id="t"}', values: 100+0x7}
    alert_rule_test:
      - {eval_time: 5m, alertname: WeirMemoryFull}
      - eval_time: 6m
        alertname: WeirMemoryFull
        exp_alerts:
          - exp_labels: {severity: warning, tm_id: t}
            exp_annotations: {summary: TaskManager t uses 97% of its memory budget}

  - name: certificates end a week and 90 s after the beginning, or much later
    interval: 1m
    input_series:
      - {series: 'weir_taskmanager_certificateEndTime{tm_id="t"}', values: 604890000+0x3}
      - {series: 'weir_taskmanager_certificateEndTime{tm_id="u"}', values: 9604890000+0x3}
      - {series: weir_jobmanager_certificateEndTime, values: 604890000+0x3}
    alert_rule_test:
      - {eval_time: 1m, alertname: WeirCertificateEnds}
      - eval_time: 2m
        alertname: WeirCertificateEnds
        exp_alerts:
          - exp_labels: {severity: warning, tm_id: t}
            exp_annotations: {summary: A certificate of TaskManager t ends within 7 days}
          - exp_labels: {severity: warning}
            exp_annotations: {summary: A certificate of the leading JobManager ends within 7 days}
