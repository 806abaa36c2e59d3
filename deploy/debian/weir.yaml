# The settings of weir-jobmanager and weir-taskmanager. A daemon reads them when it starts.
# `man weir.yaml` describes all of them, and `weir config check` checks this file.
# As it is, the file gives a cluster that only this machine can reach.

# How many parallel parts of jobs this TaskManager runs; usually one for each core.
taskmanager.numberOfTaskSlots: 2

# The memory of all its jobs. The process needs about twice as much.
#taskmanager.memory.size: 1 gb

# Working state. It belongs on a fast local disk.
taskmanager.tmp.dir: /var/lib/weir/taskmanager

# A cloud machine may stand still for seconds, as when it is moved to another host. With these times
# that restarts no job. A process that dies is still noticed at once; a machine that dies, after
# heartbeat.timeout. They must be the same on every machine.
heartbeat.timeout: 30 s
jobmanager.raft.election-timeout: 2 s

# Keeps a copy of the jobs and the catalog beside the checkpoints, for `weir cluster restore`.
cluster.backup.enabled: true

# --- Several machines: see /usr/share/doc/weir/docs/how-to/cluster-of-three.md ---

# The same on every machine. The folder must be shared, and named in the units' ReadWritePaths.
#cluster.jobmanagers: node1:6123,node2:6123,node3:6123
#state.checkpoints.dir: /mnt/weir/checkpoints

# The name by which the others reach this machine, and the TaskManager's ports.
#jobmanager.rpc.address: node1
#taskmanager.host: node1
#taskmanager.rpc.port: 6122
#taskmanager.data.port: 6121

# TLS between daemons. The units set security.ssl.internal.dir, whatever this file says:
# to /etc/weir/tls/jobmanager and /etc/weir/tls/taskmanager.
#security.ssl.internal.enabled: true

# --- The console and the HTTP API for other machines: see /usr/share/doc/weir/docs/how-to/access.md ---

#rest.bind-address: 0.0.0.0
#rest.tokens.file: /etc/weir/tokens
#security.ssl.rest.enabled: true
#security.ssl.rest.dir: /etc/weir/tls/web

# --- Your own code in C, Python and Java: see /usr/share/doc/weir/docs/how-to/run-code.md ---

# It needs TLS between daemons and rest.tokens.file from above, also on one machine.
#functions.code: on
