# What all daemons share: their settings, and the folder of checkpoints.
apiVersion: v1
kind: ConfigMap
metadata:
  name: weir
data:
  weir.yaml: |
    cluster.jobmanagers: weir-jobmanager-0.weir-jobmanager.weir.svc.cluster.local:6123,weir-jobmanager-1.weir-jobmanager.weir.svc.cluster.local:6123,weir-jobmanager-2.weir-jobmanager.weir.svc.cluster.local:6123
    state.checkpoints.dir: /mnt/weir/checkpoints
    cluster.backup.enabled: true
    security.ssl.internal.enabled: true
    security.ssl.internal.dir: /run/weir/node

    # A node that stands still for some seconds restarts no job.
    heartbeat.timeout: 30 s
    jobmanager.raft.election-timeout: 2 s

    jobmanager.rpc.port: 6123
    jobmanager.data.dir: /var/lib/weir/jobmanager
    rest.bind-address: 0.0.0.0
    rest.port: 8081
    rest.hosts: weir,weir.weir,weir.weir.svc,weir.weir.svc.cluster.local
    rest.tokens.file: /run/weir/tokens/tokens
    security.ssl.rest.enabled: true
    security.ssl.rest.dir: /run/weir/web

    taskmanager.rpc.port: 6122
    taskmanager.data.port: 6121
    taskmanager.numberOfTaskSlots: 2
    taskmanager.memory.size: 1 gb
    taskmanager.tmp.dir: /var/lib/weir
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: weir-shared
spec:
  # Every pod writes here. Name a storageClassName that can do that, such as NFS or CephFS.
  accessModes: [ReadWriteMany]
  resources:
    requests: {storage: 50Gi}
