# See docs/how-to/compose-and-helm.md. You must set image and checkpoints.

image: "" # such as registry.example.com/weir:0.16.2
imagePullSecrets: []

# The cluster log stores the JobManagers' DNS names, so the domain cannot change after installation.
clusterDomain: cluster.local
ipFamily: IPv4 # or IPv6; in a dual-stack cluster, the primary family
hosts: [] # additional host names of the HTTP API, such as that of an Ingress

# Names of existing Secrets. Each defaults to RELEASE-KEY, such as weir-web.
secrets:
  jobmanager: "" # ca.pem and node.pem
  taskmanager: "" # ca.pem and node.pem
  web: "" # web.pem
  tokens: "" # tokens

# Set either existingClaim or s3.path.
checkpoints:
  existingClaim: "" # a ReadWriteMany claim, which is mounted at /mnt/weir
  s3:
    path: "" # s3://BUCKET/FOLDER; also gs:// or abfss://, which need no region
    region: ""
    endpoint: "" # for servers other than Amazon's
    existingSecret: "" # with access-key and secret-key; empty: use the pod's IAM role

serviceAccount:
  existingName: "" # empty: the chart creates one with the name of the release
  annotations: {} # such as eks.amazonaws.com/role-arn

# Additional settings of all daemons, with flat keys. Those that the chart derives are rejected.
settings:
  cluster.backup.enabled: true
  heartbeat.timeout: 30 s
  jobmanager.raft.election-timeout: 2 s

# User-defined functions. The image must contain Python or Java if they need it.
functions:
  enabled: false
  memoryMiB: 2048 # added to each TaskManager's memory limit

# Any user ID works. On OpenShift, which assigns the IDs, set runAsUser, runAsGroup and fsGroup to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

jobmanager:
  replicas: 3 # 1, 3 or 5; cannot change after installation
  cpu: 250m
  memoryMiB: 1024 # the container's limit
  storage: {size: 2Gi, className: ""}
  podLabels: {}
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []
  affinity: {} # empty: prefer different nodes
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []

taskmanager:
  replicas: 2 # without autoscaling
  slots: 2
  cpu: 2
  memoryBudgetMiB: 1024 # taskmanager.memory.size; the container's limit is twice as much
  gracePeriodSeconds: 20 # how long jobs have to take a checkpoint and move
  updateStrategy: RollingUpdate # OnDelete holds the TaskManagers back during an upgrade
  # For spilled state and local recovery. If it is not persistent, it is an emptyDir of this size.
  storage: {persistent: true, size: 20Gi, className: ""}
  podLabels: {}
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []

# Scales the TaskManagers by the external metric weir_jobmanager_numTaskManagersNeeded.
autoscaling:
  enabled: false
  minReplicas: 2
  maxReplicas: 10
  metricLabels: {} # select this cluster's series if the namespace has several clusters
