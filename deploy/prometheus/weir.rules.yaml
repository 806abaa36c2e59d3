# Weir's alerts (docs/reference/alerts.md) with their default limits, for one cluster. They need only
# /metrics?level=job. `max by` drops the label `instance`, so an alert outlasts a change of the leader.
groups:
  - name: weir
    rules:
      - alert: WeirJobFailed
        expr: max(weir_jobmanager_numFailedJobs) > 0
        labels: {severity: critical}
        annotations:
          summary: "Failed jobs: {{ $value }}. `weir alerts` names them"

      - alert: WeirJobRestarts
        expr: |
          max by (job_id, job_name) (flink_jobmanager_job_numRestarts)
            - min by (job_id, job_name) (min_over_time(flink_jobmanager_job_numRestarts[10m])) >= 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job_name }} has restarted {{ $value }} times within 10 min"

      - alert: WeirCheckpointTooOld
        expr: |
          max by (job_id, job_name) (
            weir_jobmanager_job_lastCheckpointAge > 60000 > 5 * weir_jobmanager_job_checkpointInterval
          ) / 1000
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job_name }} has completed no checkpoint for {{ $value | humanizeDuration }}"

      - alert: WeirJobBehind
        expr: |
          max by (job_id, job_name) (
            weir_jobmanager_job_watermarkLag > 30000
              unless weir_jobmanager_job_isSelect == 1
              unless weir_jobmanager_job_isBounded == 1
          ) / 1000
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job_name }} is {{ $value | humanizeDuration }} behind"

      # Unlike Weir's own alert, this one does not fire for less than a day.
      - alert: WeirWatermarkAhead
        expr: |
          max by (job_id, job_name) (weir_jobmanager_job_watermarkAhead > 86400000 unless weir_jobmanager_job_isSelect == 1) / 1000
        labels: {severity: critical}
        annotations:
          summary: "A watermark of {{ $labels.job_name }} is {{ $value | humanizeDuration }} ahead of the clock. `weir why` names its split"

      - alert: WeirServerRefuses
        expr: |
          max by (job_id, job_name) (weir_jobmanager_job_refusedTime >= 15000 unless weir_jobmanager_job_isSelect == 1) / 1000
        labels: {severity: critical}
        annotations:
          summary: "A server has been refusing {{ $labels.job_name }} for {{ $value | humanizeDuration }}. `weir why` has its words"

      - alert: WeirTablePausedOrDiffers
        expr: |
          max by (job_id, job_name) (weir_jobmanager_job_numPausedTables + weir_jobmanager_job_numDifferingTables) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A table of {{ $labels.job_name }} is paused or differs from its source. `weir status` names it"

      # Unlike Weir's own alert, this one also fires when no JobManager leads.
      - alert: WeirMachineGone
        expr: |
          max(weir_jobmanager_numLostTaskManagers + weir_jobmanager_numUnreachableJobManagers) > 0
            or absent(flink_jobmanager_numRegisteredTaskManagers)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A TaskManager or a JobManager is gone. `weir cluster` shows the others"

      - alert: WeirMemoryFull
        expr: |
          max by (tm_id) (
            flink_taskmanager_Status_Flink_Memory_Managed_Used / flink_taskmanager_Status_Flink_Memory_Managed_Total
          ) > 0.95
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "TaskManager {{ $labels.tm_id }} uses {{ $value | humanizePercentage }} of its memory budget"

      - alert: WeirCertificateEnds
        expr: |
          min by (tm_id) (weir_taskmanager_certificateEndTime or weir_jobmanager_certificateEndTime) / 1000 - time() < 7 * 86400
        labels: {severity: warning}
        annotations:
          summary: 'A certificate of {{ if $labels.tm_id }}TaskManager {{ $labels.tm_id }}{{ else }}the leading JobManager{{ end }} ends within 7 days'
