# The documents of the HTTP API, as JSON Schema. openapi.yml says which path has which, and where
# the names of Flink's fields come from.
#
# Times are milliseconds since 1970, durations milliseconds, rates per second, shares from 0 to 1,
# and sizes bytes. What is absent is -1 in Flink's fields and null in Weir's. `x-weir: own` marks a
# field that Weir adds to a document of Flink 1.20. Flink 2 has pending-operators too.

# --- Shared by all --------------------------------------------------------------------------------
Errors:
  description: Why a request was refused, one line each.
  type: object
  required: [errors]
  properties: {errors: {type: array, items: {type: string}}, problems: {type: array, items: {$ref: '#/Problem'}}}
Empty: {type: object, properties: {}}
Trigger:
  description: The id under which an operation that takes time can be asked about.
  type: object
  required: [request-id]
  properties: {request-id: {type: string}}
Progress: {type: object, required: [id], properties: {id: {enum: [IN_PROGRESS, COMPLETED]}}}
Throwable:
  description: A failure. Flink's Java clients read only the last field, a Java object in base64.
  type: object
  required: [class, stack-trace]
  properties: {class: {type: string}, stack-trace: {type: string}, serialized-throwable: {type: string}}
Operation:
  description: How an operation stands. A checkpoint has checkpointId or failureCause, a savepoint location or failure-cause.
  type: object
  required: [status]
  properties:
    status: {$ref: '#/Progress'}
    operation:
      type: [object, 'null']
      properties: {location: {type: string}, checkpointId: {type: [integer, 'null']}, failure-cause: {anyOf: [{$ref: '#/Throwable'}, {type: 'null'}]},
                   failureCause: {anyOf: [{$ref: '#/Throwable'}, {type: 'null'}]},
                   failureCode: {type: string, description: 'release-repeatable, if another stop would save the last checkpoint.'},
                   reusedCheckpoint: {type: integer, description: 'The job kept failing, so the stop has saved this earlier checkpoint.'},
                   twice: {type: [string, 'null'], description: 'With reusedCheckpoint: the tables that get rows again.'}}
JobState: {enum: [INITIALIZING, CREATED, RUNNING, FAILING, FAILED, CANCELLING, CANCELED, FINISHED, RESTARTING, SUSPENDED, RECONCILING]}
TaskState: {enum: [CREATED, SCHEDULED, DEPLOYING, INITIALIZING, RUNNING, FINISHED, CANCELING, CANCELED, FAILED, RECONCILING]}
Figures:
  description: What a job, vertex or subtask did over about the last ten seconds.
  type: object
  required: [recordsIn, recordsOut, bytesIn, bytesOut, busy, waiting, behind, late, skipped, state, busyMax, busyMin]
  properties: {recordsIn: {type: [number, 'null']}, recordsOut: {type: [number, 'null']}, bytesIn: {type: [number, 'null']}, bytesOut: {type: [number, 'null']},
               busy: {type: [number, 'null']}, waiting: {type: [number, 'null'], description: The share of the time spent waiting for room in the output.},
               behind: {type: [number, 'null'], description: How far the watermark is behind the clock.}, late: {type: [number, 'null']},
               skipped: {type: [number, 'null']}, state: {type: [number, 'null'], description: Bytes of state.},
               busyMax: {type: [number, 'null'], description: Of the busiest subtask.}, busyMin: {type: [number, 'null']}}
Memory:
  description: Bytes of the memory budget, by what they are for.
  type: object
  required: [state, rows, network, connectors]
  properties: {state: {type: integer}, rows: {type: integer}, network: {type: integer}, connectors: {type: integer}}
Verdict: {enum: [well, slow, stuck, waiting, failing, ended]}
Problem:
  description: A place in a text, and what is wrong there.
  type: object
  required: [line, column, length, text, fix]
  properties: {line: {type: integer}, column: {type: integer}, length: {type: integer}, text: {type: string},
               fix: {type: [string, 'null'], description: Replaces the marked text.}}
Metrics:
  description: Without the parameter get, only the ids.
  type: array
  items: {type: object, required: [id], properties: {id: {type: string}, value: {type: string}}}
AggregatedMetrics:
  description: Without the parameter get, only the ids.
  type: array
  items:
    type: object
    required: [id]
    properties: {id: {type: string}, min: {type: number}, max: {type: number}, avg: {type: number}, sum: {type: number}, skew: {type: number}}

# --- The cluster ----------------------------------------------------------------------------------
Overview:
  type: object
  required: [taskmanagers, slots-total, slots-available, jobs-running, jobs-finished, jobs-cancelled, jobs-failed, flink-version, flink-commit]
  properties: {taskmanagers: {type: integer}, slots-total: {type: integer}, slots-available: {type: integer}, jobs-running: {type: integer},
               jobs-finished: {type: integer}, jobs-cancelled: {type: integer}, jobs-failed: {type: integer}, flink-version: {type: string},
               flink-commit: {type: string}}
Features:
  description: What Flink's dashboard should offer.
  type: object
  required: [refresh-interval, timezone-name, timezone-offset, flink-version, flink-revision, features]
  properties:
    refresh-interval: {type: integer}
    timezone-name: {type: string}
    timezone-offset: {type: integer}
    flink-version: {type: string}
    flink-revision: {type: string}
    features:
      type: object
      required: [web-submit, web-cancel, web-rescale, web-history]
      properties: {web-submit: {type: boolean}, web-cancel: {type: boolean}, web-rescale: {type: boolean}, web-history: {type: boolean}}
Configuration:
  description: Secrets are shown as asterisks.
  type: array
  items: {type: object, required: [key, value], properties: {key: {type: string}, value: {type: string}}}
Cluster:
  type: object
  required: [leader, term, jobmanagers, taskmanagers, level, level_release, upgrade]
  properties:
    leader: {type: [object, 'null'], required: [rpc, rest], properties: {rpc: {type: string}, rest: {type: string}}}
    term: {type: integer}
    jobmanagers: {type: array, items: {$ref: '#/JobManager'}}
    taskmanagers: {type: array, items: {$ref: '#/TaskManager'}}
    level: {type: integer}
    level_release: {type: string}
    upgrade:
      type: [object, 'null']
      required: [held, rises_in_ms, waits_for]
      properties: {held: {type: boolean}, rises_in_ms: {type: [integer, 'null']}, waits_for: {type: [string, 'null']}}
JobManager:
  type: object
  required: [id, rpc, rest, role, lag, last_heard_ms, release]
  properties: {id: {type: string}, rpc: {type: string}, rest: {type: string}, role: {enum: [leader, standby, joining, unreachable, removed]},
               lag: {type: [integer, 'null'], description: Entries of the leader's log that it lacks.}, last_heard_ms: {type: [integer, 'null']},
               release: {type: [string, 'null']}}
Leader:
  type: object
  required: [leads, rest]
  properties: {leads: {type: boolean},
               rest: {type: [string, 'null'], description: 'Where the leader serves this API, if that is another JobManager and known.'}}
RestoreReport:
  type: object
  properties:
    path: {type: string}
    written: {type: integer}
    stale: {type: [string, 'null']}
    jobs:
      type: array
      items:
        type: object
        required: [id, name, action, detail, checkpoint]
        properties: {id: {type: string}, name: {type: string}, action: {enum: [resume, release, end, keep, fail]}, detail: {type: string},
                     repeats: {type: array, items: {type: object, required: [table, keyed], properties: {table: {type: string}, keyed: {type: boolean}}}},
                     checkpoint: {type: [object, 'null'], properties: {id: {type: integer}, time: {type: integer}}}}
    passwords:
      type: array
      items:
        type: object
        required: [name, used_by, required, supplied]
        properties: {name: {type: string}, used_by: {type: string}, required: {type: boolean}, supplied: {type: boolean}}
    releases: {type: integer}
    catalog_entries: {type: integer}
    dashboards: {type: integer}
    code_files: {type: integer}
WhoAmI:
  type: object
  required: [tokens, name, role, problem]
  properties: {tokens: {type: boolean, description: Whether this cluster asks for tokens.}, name: {type: [string, 'null']}, role: {enum: [viewer, reader, operator]},
               problem: {type: [string, 'null'], description: What is wrong with this JobManager's file of tokens or its web.pem.}}
TaskManagers: {type: object, required: [taskmanagers], properties: {taskmanagers: {type: array, items: {$ref: '#/TaskManager'}}}}
TaskManager:
  description: Only /taskmanagers/ID has allocatedSlots and metrics, and only /cluster has release.
  type: object
  required: [id, path, dataPort, jmxPort, timeSinceLastHeartbeat, slotsNumber, freeSlots, totalResource, freeResource, hardware, memoryConfiguration, weir]
  properties:
    id: {type: string}
    path: {type: string}
    dataPort: {type: integer}
    jmxPort: {type: integer}
    timeSinceLastHeartbeat: {type: integer, description: 'A time, in spite of its name.'}
    slotsNumber: {type: integer}
    freeSlots: {type: integer}
    totalResource: {$ref: '#/Resource'}
    freeResource: {$ref: '#/Resource'}
    hardware:
      type: object
      required: [cpuCores, physicalMemory, freeMemory, managedMemory]
      properties: {cpuCores: {type: integer}, physicalMemory: {type: integer}, freeMemory: {type: integer}, managedMemory: {type: integer}}
    memoryConfiguration: {$ref: '#/MemoryConfiguration'}
    allocatedSlots: {type: array, items: {type: object, required: [jobId, resource], properties: {jobId: {type: string}, resource: {$ref: '#/Resource'}}}}
    metrics: {$ref: '#/JvmMetrics'}
    release: {type: [string, 'null'], x-weir: own}
    weir: {$ref: '#/TaskManagerWeir', x-weir: own}
TaskManagerWeir:
  type: object
  required: [cpu, resident, openFiles, diskFree, memory, memoryUsed, memoryBudget, release, lastHeard, state, slotsUsed]
  properties: {cpu: {type: [number, 'null']}, resident: {type: [integer, 'null']}, openFiles: {type: [integer, 'null']}, diskFree: {type: [integer, 'null']},
               memory: {anyOf: [{$ref: '#/Memory'}, {type: 'null'}]}, memoryUsed: {type: integer}, memoryBudget: {type: integer}, release: {type: string},
               lastHeard: {type: integer, description: So long ago.}, state: {$ref: '#/TaskManagerState'}, slotsUsed: {type: integer},
               exclusion: {$ref: '#/TaskManagerExclusion'},
               tasks: {type: array, items: {$ref: '#/PlacedTask'}, description: Only in /taskmanagers/ID.}}
TaskManagerExclusion:
  type: object
  description: Present only while the TaskManager is excluded. The text follows the TaskManager's name.
  required: [reason, text]
  properties: {reason: {enum: [clock, checkpoint-store, disk, failures]}, text: {type: string}}
TaskManagerState: {enum: [active, decommissioning, decommissioned, stopping], description: Only an active TaskManager has free slots.}
TaskManagerIds: {type: object, required: [taskmanagers], properties: {taskmanagers: {type: array, items: {type: string}}}}
Decommissioning:
  type: object
  required: [taskmanagers]
  properties:
    taskmanagers:
      type: array
      items:
        type: object
        required: [id, state, waiting_for]
        properties: {id: {type: string}, state: {$ref: '#/TaskManagerState'}, waiting_for: {type: array, items: {$ref: '#/LeavingJob'}}}
LeavingJob:
  type: object
  required: [id, name, step, text]
  properties: {id: {type: string}, name: {type: string}, step: {enum: [checkpoint, restarting, no-room, finishing, immovable]}, text: {type: string}}
MemoryAccount:
  description: In bytes. resident is the sum of budget.used, previews.used and the members of process, of which not-resident is subtracted.
  type: object
  required: [id, resident, budget, previews, process, cgroup]
  properties:
    id: {type: string}
    resident: {type: integer}
    budget:
      description: used is the sum of shared and the jobs' figures.
      type: object
      required: [limit, used, jobs, shared]
      properties: {limit: {type: integer}, used: {type: integer}, jobs: {type: array, items: {$ref: '#/JobMemory'}}, shared: {type: integer}}
    previews: {type: object, required: [limit, used], properties: {limit: {type: integer}, used: {type: integer}}}
    process:
      type: object
      required: [libraries, allocator-free, stacks, mapped, not-resident]
      properties: {libraries: {type: integer}, allocator-free: {type: integer}, stacks: {type: integer}, mapped: {type: integer},
                   not-resident: {type: integer}}
    cgroup:
      description: The control group with the tightest limit, or else the process's own. used includes page-cache.
      type: [object, 'null']
      required: [limit, used, page-cache]
      properties: {limit: {type: [integer, 'null']}, used: {type: integer}, page-cache: {type: integer}}
JobMemory:
  type: object
  required: [id, name, state, buffers, in-transit]
  properties: {id: {type: string}, name: {type: [string, 'null']}, state: {type: integer}, buffers: {type: integer}, in-transit: {type: integer}}
PlacedTask:
  type: object
  required: [job, jobName, vertex, name, subtask, parallelism, state, busy]
  properties: {job: {type: string}, jobName: {type: string}, vertex: {type: string}, name: {type: string}, subtask: {type: integer},
               parallelism: {type: integer}, state: {$ref: '#/TaskState'}, busy: {type: [number, 'null']}}
Resource:
  description: Memory is in MiB here. Weir's budget counts as managed memory.
  type: object
  required: [cpuCores, taskHeapMemory, taskOffHeapMemory, managedMemory, networkMemory, extendedResources]
  properties: {cpuCores: {type: number}, taskHeapMemory: {type: integer}, taskOffHeapMemory: {type: integer}, managedMemory: {type: integer},
               networkMemory: {type: integer}, extendedResources: {type: object, additionalProperties: {type: number}}}
MemoryConfiguration:
  type: object
  required: [frameworkHeap, taskHeap, frameworkOffHeap, taskOffHeap, networkMemory, managedMemory, jvmMetaspace, jvmOverhead, totalFlinkMemory,
             totalProcessMemory]
  properties: {frameworkHeap: {type: integer}, taskHeap: {type: integer}, frameworkOffHeap: {type: integer}, taskOffHeap: {type: integer},
               networkMemory: {type: integer}, managedMemory: {type: integer}, jvmMetaspace: {type: integer}, jvmOverhead: {type: integer},
               totalFlinkMemory: {type: integer}, totalProcessMemory: {type: integer}}
JvmMetrics:
  description: Weir's memory budget is directMax, of which directUsed is taken. The rest is 0.
  type: object
  required: [heapUsed, heapCommitted, heapMax, nonHeapUsed, nonHeapCommitted, nonHeapMax, directCount, directUsed, directMax, mappedCount, mappedUsed,
             mappedMax, memorySegmentsAvailable, memorySegmentsTotal, nettyShuffleMemorySegmentsAvailable, nettyShuffleMemorySegmentsUsed,
             nettyShuffleMemorySegmentsTotal, nettyShuffleMemoryAvailable, nettyShuffleMemoryUsed, nettyShuffleMemoryTotal, garbageCollectors]
  properties:
    heapUsed: {type: integer}
    heapCommitted: {type: integer}
    heapMax: {type: integer}
    nonHeapUsed: {type: integer}
    nonHeapCommitted: {type: integer}
    nonHeapMax: {type: integer}
    directCount: {type: integer}
    directUsed: {type: integer}
    directMax: {type: integer}
    mappedCount: {type: integer}
    mappedUsed: {type: integer}
    mappedMax: {type: integer}
    memorySegmentsAvailable: {type: integer}
    memorySegmentsTotal: {type: integer}
    nettyShuffleMemorySegmentsAvailable: {type: integer}
    nettyShuffleMemorySegmentsUsed: {type: integer}
    nettyShuffleMemorySegmentsTotal: {type: integer}
    nettyShuffleMemoryAvailable: {type: integer}
    nettyShuffleMemoryUsed: {type: integer}
    nettyShuffleMemoryTotal: {type: integer}
    garbageCollectors:
      type: array
      items: {type: object, required: [name, count, time], properties: {name: {type: string}, count: {type: integer}, time: {type: integer}}}
Environment:
  type: object
  required: [jvm, classpath]
  properties:
    jvm:
      type: object
      required: [version, arch, options]
      properties: {version: {type: string}, arch: {type: string}, options: {type: array, items: {type: string}}}
    classpath: {type: array, items: {type: string}}
Logs:
  type: object
  required: [logs]
  properties:
    logs: {type: array, items: {type: object, required: [name, size, mtime], properties: {name: {type: string}, size: {type: integer}, mtime: {type: integer}}}}
JobSource: {type: object, required: [text], properties: {text: {type: [string, 'null'], description: Null if the job has no Python program.}}}
LogUrl: {type: object, required: [url], properties: {url: {type: string}}}
Jars:
  type: object
  required: [address, files]
  properties:
    address: {type: string, description: Always empty.}
    files:
      type: array
      items:
        type: object
        required: [id, name, uploaded, entry]
        properties: {id: {type: string}, name: {type: string}, uploaded: {type: integer}, entry: {type: array, items: {}, description: Always empty.}}
JarUpload: {type: object, required: [filename, status], properties: {filename: {type: string}, status: {type: string, enum: [success]}}}
JarRunRequest:
  type: object
  properties:
    entryClass: {type: string}
    programArgs: {type: string}
    programArgsList: {type: array, items: {type: string}}
    parallelism: {type: integer}
    jobId: {type: string, description: 'If a job has this id, the jar is not run, and the status is 409.'}
    savepointPath: {type: string}
    allowNonRestoredState: {type: boolean}
    restoreMode: {type: string, enum: [NO_CLAIM]}
    claimMode: {type: string, enum: [NO_CLAIM]}
    flinkConfiguration: {type: object, additionalProperties: {type: string}}
JarRun:
  type: object
  required: [jobid]
  properties: {jobid: {type: string}, weir: {type: object, properties: {warnings: {type: array, items: {type: string}}}}}
DataSets: {type: object, required: [dataSets], properties: {dataSets: {type: array, items: {}}}}

# --- Jobs -----------------------------------------------------------------------------------------
JobIds:
  type: object
  required: [jobs]
  properties: {jobs: {type: array, items: {type: object, required: [id, status], properties: {id: {type: string}, status: {$ref: '#/JobState'}}}}}
JobSummaries: {type: object, required: [jobs], properties: {jobs: {type: array, items: {$ref: '#/JobSummary'}}}}
JobSummary:
  type: object
  required: [jid, name, start-time, end-time, duration, state, last-modification, pending-operators, tasks, weir]
  properties: {jid: {type: string}, name: {type: string}, start-time: {type: integer}, end-time: {type: integer}, duration: {type: integer},
               state: {$ref: '#/JobState'}, last-modification: {type: integer}, pending-operators: {type: integer, x-weir: own},
               tasks: {type: object, additionalProperties: {type: integer}, description: 'How many tasks are in each state, in lower case, and their total.'},
               weir: {$ref: '#/JobWeir', x-weir: own}}
JobWeir:
  type: object
  required: [figures, busiest, checkpoint, checkpointInterval, restarts, runningSince, preview, verdict, headline]
  properties:
    figures: {$ref: '#/Figures'}
    busiest: {type: [object, 'null'], required: [vertex, name, busy], properties: {vertex: {type: string}, name: {type: string}, busy: {type: number}}}
    checkpoint: {type: [object, 'null'], required: [id, completedAt], properties: {id: {type: integer}, completedAt: {type: integer}}}
    checkpointInterval: {type: [integer, 'null']}
    restarts: {type: integer}
    runningSince: {type: [integer, 'null']}
    preview: {type: boolean, description: 'True for a SELECT, false for a released job.'}
    verdict: {$ref: '#/Verdict'}
    headline: {type: string}
Job:
  type: object
  required: [jid, name, isStoppable, state, job-type, start-time, end-time, duration, maxParallelism, now, timestamps, vertices, status-counts, plan,
             pending-operators, restarts, waiting-for, undrained, waiting-windows, servers, weir]
  properties: {jid: {type: string}, name: {type: string}, isStoppable: {type: boolean}, state: {$ref: '#/JobState'}, job-type: {enum: [BATCH, STREAMING]},
               start-time: {type: integer}, end-time: {type: integer}, duration: {type: integer}, maxParallelism: {type: integer}, now: {type: integer},
               timestamps: {type: object, additionalProperties: {type: integer}, description: When the job entered each state; 0 if never.},
               vertices: {type: array, items: {$ref: '#/JobVertex'}}, status-counts: {type: object, additionalProperties: {type: integer}},
               plan: {$ref: '#/Plan'}, pending-operators: {type: integer, x-weir: own}, restarts: {type: integer, x-weir: own},
               waiting-for: {type: [string, 'null'], x-weir: own, description: 'Why the job does not run, or not with all its tasks.'},
               undrained: {type: [string, 'null'], x-weir: own, description: What the sinks of a cancelled job have not delivered.},
               waiting-windows: {type: array, items: {$ref: '#/WaitingWindow'}, x-weir: own}, servers: {type: array, items: {$ref: '#/Server'}, x-weir: own},
               kept-checkpoint: {type: object, required: [id, until], properties: {id: {type: integer}, until: {type: [integer, 'null']}}, x-weir: own,
                                 description: 'The checkpoint that an ended job keeps, and the end of its grace period. Missing if it keeps none.'},
               leftovers: {type: array, items: {type: string}, x-weir: own, description: What an ended job has left on servers. Missing if nothing.},
               warnings: {type: array, items: {type: string}, x-weir: own, description: Why the job's result may be wrong. Missing if there are none.},
               warning-records: {type: array, items: {$ref: '#/JobWarning'}, x-weir: own, description: The same warnings as records.},
               tables: {type: array, items: {$ref: '#/TableStatus'}, x-weir: own, description: The tables of its CDC sources. Missing if there are none.},
               warnings-omitted: {type: integer, x-weir: own, description: How many further warnings did not fit the list. Missing if none.},
               weir: {$ref: '#/JobWeir', x-weir: own}}
JobWarning:
  type: object
  required: [code, severity, lifetime, inherited, text, summary]
  properties: {code: {type: string, description: A code from docs/reference/warnings.md. Later releases add codes.},
               severity: {enum: [rows, advice]}, lifetime: {enum: [attempt, job, target]}, table: {type: string}, column: {type: string},
               inherited: {type: boolean, description: An earlier job raised it.}, text: {type: string},
               summary: {type: string, description: The first sentence of the text.}}
JobVertex:
  type: object
  required: [id, slotSharingGroupId, name, maxParallelism, parallelism, status, start-time, end-time, duration, tasks, metrics, weir]
  properties: {id: {type: string}, slotSharingGroupId: {type: string}, name: {type: string}, maxParallelism: {type: integer}, parallelism: {type: integer},
               status: {$ref: '#/TaskState'}, start-time: {type: integer}, end-time: {type: integer}, duration: {type: integer},
               tasks: {type: object, additionalProperties: {type: integer}}, metrics: {$ref: '#/Counters'}, weir: {$ref: '#/VertexWeir', x-weir: own}}
VertexWeir:
  type: object
  required: [kind, name, does, steps, inputs, figures, watermark, lateTotal, skippedTotal]
  properties: {kind: {enum: [source, window, aggregate, join, rank, lookup, calc, sink]}, name: {type: string}, does: {type: string},
               steps: {type: array, items: {type: string}, description: 'Its operators, as plain text.'},
               inputs: {type: array, items: {type: object, required: [vertex, way], properties: {vertex: {type: string}, way: {type: string}}}},
               figures: {$ref: '#/Figures'}, watermark: {type: [integer, 'null']}, lateTotal: {type: integer}, skippedTotal: {type: integer},
               hosted: {type: boolean, description: The step runs operators of a DataStream program.}}
Counters:
  description: Totals since the tasks began.
  type: object
  required: [read-bytes, read-bytes-complete, write-bytes, write-bytes-complete, read-records, read-records-complete, write-records, write-records-complete,
             accumulated-backpressured-time, accumulated-idle-time, accumulated-busy-time, late-records-dropped, errors-skipped, idle-splits,
             idle-split-records, files-lost, state-bytes, state-disk-bytes, state-keys-asked, state-keys-fetched, state-spilled-bytes]
  properties: {read-bytes: {type: integer}, read-bytes-complete: {type: boolean}, write-bytes: {type: integer}, write-bytes-complete: {type: boolean},
               read-records: {type: integer}, read-records-complete: {type: boolean}, write-records: {type: integer}, write-records-complete: {type: boolean},
               accumulated-backpressured-time: {type: integer}, accumulated-idle-time: {type: integer}, accumulated-busy-time: {type: number},
               late-records-dropped: {type: integer, x-weir: own}, errors-skipped: {type: integer, x-weir: own}, idle-splits: {type: integer, x-weir: own},
               idle-split-records: {type: integer, x-weir: own}, files-lost: {type: integer, x-weir: own}, pending-records: {type: integer, x-weir: own},
               state-bytes: {type: integer, x-weir: own, description: The state in memory now.},
               state-disk-bytes: {type: integer, x-weir: own, description: The files that states which have outgrown memory have now.},
               state-keys-asked: {type: integer, x-weir: own, description: Look-ups in such states.},
               state-keys-fetched: {type: integer, x-weir: own, description: Those of the look-ups that went to the disk.},
               state-spilled-bytes: {type: integer, x-weir: own, description: 'Bytes written to those files, rewriting included.'}}
WaitingWindow:
  description: A window that waits for a partition without records.
  type: object
  required: [vertex, topic, partition, partitions, message]
  properties: {vertex: {type: string}, topic: {type: string}, partition: {type: integer}, partitions: {type: integer}, message: {type: string}}
Server:
  description: The health of a table's external system.
  type: object
  required: [table, connector, system, server, state, reason, remark, waiting-since, waiting-ms, retry-in-ms, clients, connected, rows-held, bytes-held,
             requests-under-way, requests, failures, p99-ms]
  properties: {table: {type: string}, connector: {type: string}, system: {type: string}, server: {type: string}, state: {enum: [ok, idle, waiting, unwatched]},
               reason: {type: string}, remark: {type: string}, waiting-since: {type: integer}, waiting-ms: {type: integer}, retry-in-ms: {type: integer},
               clients: {type: integer}, connected: {type: integer}, rows-held: {type: integer}, bytes-held: {type: integer},
               requests-under-way: {type: integer}, requests: {type: integer}, failures: {type: integer}, p99-ms: {type: integer},
               log-bytes: {type: integer, description: What a database keeps of its log only for this job.},
               log-lag-ms: {type: integer}, loading-tables: {type: integer},
               refuses: {type: boolean, description: "It waits for a server that answers, but keeps refusing."}}
Reload:
  type: object
  required: [committed]
  properties: {committed: {type: boolean, description: A checkpoint has the request.}}
VerifyRequest:
  type: object
  required: [accepted]
  properties: {accepted: {type: boolean, description: A checkpoint shows that the job has queued the verifications.}}
Verifications:
  type: object
  required: [tables]
  properties: {tables: {type: array, items: {$ref: '#/TableStatus'}}}
TableStatus:
  type: object
  required: [name, state, stage, verdict]
  properties:
    name: {type: string}
    state: {enum: [snapshotting, streaming, paused, rebuilding]}
    stage: {enum: [idle, queued, publishing, ready, reading-target, reading-source, catching-up, counting, repairing], description: Of its verification.}
    verdict: {enum: [unverified, equal, different, repaired], description: Of the last complete verification. With repaired, the counts are those before the repair.}
    trouble: {type: string, description: Why the table is paused, or how it differs.}
    error: {type: string, description: Why the last verification failed.}
    verified: {type: integer, description: When the verdict was reached. It and the members below are missing for an unverified table.}
    comparedWith: {enum: [target, state, checksums], description: What the source was compared with. With checksums the table is a sink's, and its differences are lower bounds.}
    rows: {type: integer, description: Compared rows of the source, or of the job's result.}
    skipped: {type: integer, description: Keys that changed during the verification.}
    missing: {type: integer}
    extra: {type: integer}
    different: {type: integer}
    foreign: {type: integer, description: Extra rows whose keys the job does not know.}
    stale: {type: integer, description: Keys for which the job's state differs from the source.}
    examples: {type: array, items: {type: object, required: [kind, key], properties: {kind: {enum: [missing, extra, different, skipped]}, key: {type: string}}}}
ServerCheck:
  type: object
  required: [warnings, failed, pending]
  properties: {warnings: {type: array, items: {type: string}}, failed: {type: boolean}, pending: {type: boolean},
               warning-records: {type: array, items: {$ref: '#/JobWarning'}, description: Those of the warnings that the job keeps.},
               lack-of-slots: {type: string, description: 'A sentence for people, if the cluster has too few free slots to start the job.'}}
JobStatus: {type: object, required: [status], properties: {status: {$ref: '#/JobState'}}}
JobPlan: {type: object, required: [plan], properties: {plan: {$ref: '#/Plan'}}}
Plan:
  type: object
  required: [jid, name, type, nodes]
  properties: {jid: {type: string}, name: {type: string}, type: {type: string}, nodes: {type: array, items: {$ref: '#/PlanNode'}}}
PlanNode:
  type: object
  required: [id, parallelism, operator, operator_strategy, optimizer_properties, description]
  properties:
    id: {type: string}
    parallelism: {type: integer}
    operator: {type: string}
    operator_strategy: {type: string}
    optimizer_properties: {$ref: '#/Empty'}
    description: {type: string, description: HTML.}
    inputs:
      type: array
      items:
        type: object
        required: [num, id, ship_strategy, exchange]
        properties: {num: {type: integer}, id: {type: string}, ship_strategy: {type: string}, exchange: {type: string}}
JobConfig:
  type: object
  required: [jid, name, execution-config, weir]
  properties:
    jid: {type: string}
    name: {type: string}
    execution-config:
      type: object
      required: [restart-strategy, job-parallelism, object-reuse-mode, user-config]
      properties: {execution-mode: {type: string}, restart-strategy: {type: string}, job-parallelism: {type: integer}, object-reuse-mode: {type: boolean},
                   user-config: {type: object, additionalProperties: {type: string}}}
    weir: {type: object, required: [settings], properties: {settings: {type: array, items: {$ref: '#/Setting'}}}, x-weir: own}
Setting:
  type: object
  required: [key, value, default, origin]
  properties: {key: {type: string}, value: {type: string}, default: {type: string}, origin: {enum: [job, cluster, default]}}
Submitted: {type: object, required: [jobid], properties: {jobid: {type: string}, warnings: {type: array, items: {type: string}}}}
ExecutionResult:
  type: object
  required: [status]
  properties:
    status: {$ref: '#/Progress'}
    job-execution-result:
      type: object
      required: [id, application-status, accumulator-results, net-runtime]
      properties: {id: {type: string}, application-status: {enum: [SUCCEEDED, FAILED, CANCELED]}, accumulator-results: {$ref: '#/Empty'},
                   net-runtime: {type: integer}, failure-cause: {$ref: '#/Throwable'}}
JobAccumulators:
  type: object
  required: [job-accumulators, user-task-accumulators, serialized-user-task-accumulators]
  properties: {job-accumulators: {type: array, items: {}}, user-task-accumulators: {type: array, items: {}},
               serialized-user-task-accumulators: {$ref: '#/Empty'}}
Rescaling:
  type: object
  required: [jobid, parallelism, requested, step, durations, vertices]
  properties:
    jobid: {type: string}
    parallelism: {type: integer}
    requested: {type: integer}
    step: {enum: [checkpoint, drain, deploy, restore, no-slots, done, ended]}
    durations:
      description: Milliseconds in each step. Only the leader that took the request knows them.
      type: [object, 'null']
      properties: {checkpoint: {type: integer}, drain: {type: integer}, deploy: {type: integer}, restore: {type: integer}}
    vertices:
      type: array
      items:
        type: object
        required: [id, name, parallelism, requested, splits]
        properties: {id: {type: string}, name: {type: string}, parallelism: {type: integer}, requested: {type: integer},
                     splits: {type: [integer, 'null'], description: How many splits a source had when the job began.}}
Requirements:
  description: By the id of each vertex.
  type: object
  additionalProperties:
    type: object
    required: [parallelism]
    properties: {parallelism: {type: object, required: [lowerBound, upperBound], properties: {lowerBound: {type: integer}, upperBound: {type: integer}}}}
Exceptions:
  type: object
  required: [root-exception, timestamp, all-exceptions, truncated, exceptionHistory]
  properties:
    root-exception: {type: [string, 'null']}
    timestamp: {type: [integer, 'null']}
    all-exceptions: {type: array, items: {$ref: '#/OldFailure'}}
    truncated: {type: boolean}
    exceptionHistory:
      type: object
      required: [entries, truncated]
      properties: {entries: {type: array, items: {$ref: '#/Failure'}}, truncated: {type: boolean}}
OldFailure:
  type: object
  required: [exception, task, location, endpoint, timestamp, taskManagerId]
  properties: {exception: {type: string}, task: {type: [string, 'null']}, location: {type: [string, 'null']}, endpoint: {type: [string, 'null']},
               timestamp: {type: integer}, taskManagerId: {type: [string, 'null']}}
Failure:
  type: object
  required: [exceptionName, stacktrace, timestamp, failureLabels, taskName, endpoint, taskManagerId, concurrentExceptions, weir]
  properties: {exceptionName: {type: string}, stacktrace: {type: string}, timestamp: {type: integer},
               failureLabels: {type: object, additionalProperties: {type: string}, description: Its code is from docs/reference/warnings.md.},
               taskName: {type: [string, 'null']}, endpoint: {type: [string, 'null']},
               taskManagerId: {type: [string, 'null']}, concurrentExceptions: {type: array, items: {}}, weir: {$ref: '#/FailureWeir', x-weir: own}}
FailureWeir:
  type: object
  required: [cause, then, log]
  properties: {cause: {type: string, description: 'The text without its numbers, which is equal for failures of one cause.'},
               then: {type: string, description: 'What Weir did then, and whether something was lost.'}, log: {type: array, items: {type: string}},
               traceback: {type: string, description: 'The first 3,000 bytes of the traceback of a user-defined function. Viewers do not get it.'}}
NewestRows:
  type: object
  required: [tables, subtask, columns, rows]
  properties:
    tables: {type: array, items: {type: string}, description: The job's sinks.}
    subtask: {type: [integer, 'null'], description: Null if none runs.}
    columns: {type: array, items: {type: string}}
    rows:
      type: array
      description: 'At most 10, the newest first. They may not be committed yet.'
      items:
        type: object
        required: [op, values]
        properties:
          op: {enum: [+I, -U, +U, -D]}
          values: {type: [array, 'null'], items: {type: [string, 'null']}, description: Null for a row of more than 4 KiB.}
Rejected:
  type: object
  required: [read, late, skipped, steps, records]
  properties:
    read: {type: integer}
    late: {type: integer}
    skipped: {type: integer}
    steps:
      type: array
      items:
        type: object
        required: [vertex, name, read, late, skipped]
        properties: {vertex: {type: string}, name: {type: string}, read: {type: integer}, late: {type: integer}, skipped: {type: integer}}
    records: {type: array, items: {$ref: '#/BadRecord'}, description: 'The newest 20, the newest first.'}
BadRecord:
  type: object
  required: [at, vertex, table, position, reason, bytes]
  properties: {at: {type: integer}, vertex: {type: [string, 'null']}, table: {type: string}, position: {type: string},
               reason: {type: string, description: For a viewer it ends where it would quote the record.},
               bytes: {type: [string, 'null'], description: 'Its first bytes, made printable; null for a viewer.'}}
Audit:
  type: object
  required: [verdict, headline, checkpoint, findings, notes, read, written, steps, splits]
  properties:
    verdict: {type: string, enum: [balanced, unbalanced, incomplete, unknown]}
    headline: {type: string}
    checkpoint: {type: [integer, 'null']}
    findings: {type: array, items: {type: string}}
    notes: {type: array, items: {type: string}}
    read: {$ref: '#/Tally'}
    written: {$ref: '#/Tally'}
    steps:
      type: array
      items:
        type: object
        required: [vertex, name, read, sent, received, written, splits, late, skipped]
        properties: {vertex: {type: string}, name: {type: string}, read: {$ref: '#/Tally'}, sent: {$ref: '#/Tally'},
                     received: {$ref: '#/Tally'}, written: {$ref: '#/Tally'}, splits: {type: integer}, late: {type: integer},
                     skipped: {type: integer}, owed: {type: integer, description: Rows of written that a slow server lacked at the checkpoint.},
                     pendingInput: {type: integer, description: Rows that waited for a slow operator at the checkpoint.}}
    splits:
      type: array
      description: At most 100.
      items:
        type: object
        required: [vertex, name, from, to, read, skipped]
        properties: {vertex: {type: string}, name: {type: string}, from: {type: [integer, 'null']}, to: {type: [integer, 'null']},
                     read: {$ref: '#/Tally'}, skipped: {type: integer}}
Tally:
  type: [object, 'null']
  required: [rows, digest]
  properties: {rows: {type: integer}, digest: {type: [string, 'null'], description: 16 hexadecimal digits; null for a viewer and if the job only counts.}}
Inboxes:
  type: object
  required: [inboxes]
  properties:
    inboxes:
      type: array
      items:
        type: object
        required: [table, id, path, waiting]
        properties: {table: {type: string}, id: {type: string}, path: {type: string}, waiting: {type: integer}}

# --- Vertices and subtasks ------------------------------------------------------------------------
Vertex:
  type: object
  required: [id, name, parallelism, maxParallelism, now, subtasks, aggregated, weir]
  properties: {id: {type: string}, name: {type: string}, parallelism: {type: integer}, maxParallelism: {type: integer}, now: {type: integer},
               subtasks: {type: array, items: {$ref: '#/Subtask'}}, aggregated: {$ref: '#/Aggregated'}, weir: {$ref: '#/VertexWeir', x-weir: own}}
Subtask:
  type: object
  required: [subtask, status, attempt, host, endpoint, start-time, start_time, end-time, duration, metrics, taskmanager-id, status-duration, weir]
  properties: {subtask: {type: integer}, status: {$ref: '#/TaskState'}, attempt: {type: integer}, host: {type: string}, endpoint: {type: string},
               start-time: {type: integer}, start_time: {type: integer}, end-time: {type: integer}, duration: {type: integer}, metrics: {$ref: '#/Counters'},
               taskmanager-id: {type: string}, status-duration: {type: object, additionalProperties: {type: integer}},
               weir: {$ref: '#/SubtaskWeir', x-weir: own}}
SubtaskWeir:
  type: object
  required: [figures, connector, watermark, splits, splitsTotal, keyGroups, functions]
  properties: {figures: {$ref: '#/Figures'},
               connector: {type: [number, 'null'], description: 'The share of the time spent waiting for the connector, which is part of busy.'},
               watermark: {type: [integer, 'null']}, splits: {type: array, items: {$ref: '#/Split'}}, splitsTotal: {type: integer},
               functions: {type: array, items: {$ref: '#/FunctionUse'}},
               keyGroups: {type: array, items: {type: object, required: [keyGroup, share], properties: {keyGroup: {type: integer}, share: {type: number}}}}}
FunctionUse:
  description: What one of the users' functions has done in a subtask since that began.
  type: object
  required: [name, rows, time, share, memory]
  properties: {name: {type: string}, rows: {type: integer}, time: {type: integer, description: 'Milliseconds for which the subtask has waited for it.'},
               share: {type: [number, 'null'], description: 'The share of the recent time spent so, which is part of busy.'},
               memory: {type: integer, description: 'Bytes of its process, which other functions may share.'}}
Split:
  type: object
  required: [name, position, end, eventTime, silent, skipped, holdsWatermark]
  properties: {name: {type: string}, position: {type: [integer, 'null']}, end: {type: [integer, 'null']}, eventTime: {type: [integer, 'null']},
               silent: {type: [integer, 'null']}, skipped: {type: integer}, holdsWatermark: {type: boolean}}
Aggregated:
  description: For each counter its min, max, avg, sum, median, p25, p75 and p95 over the subtasks.
  type: object
  required: [metrics, status-duration]
  properties: {metrics: {type: object, additionalProperties: {type: object, additionalProperties: {type: integer}}},
               status-duration: {type: object, additionalProperties: {type: object, additionalProperties: {type: integer}}}}
PressureLevel: {description: 'A subtask that waits for room over 10 % of its time is low, and over 50 % high.', enum: [ok, low, high]}
BackPressure:
  description: While no subtask is measured, there is only the status deprecated.
  type: object
  required: [status]
  properties: {status: {enum: [ok, deprecated]}, backpressureLevel: {$ref: '#/PressureLevel'}, backpressure-level: {$ref: '#/PressureLevel'},
               end-timestamp: {type: integer}, subtasks: {type: array, items: {$ref: '#/SubtaskPressure'}}}
SubtaskPressure:
  type: object
  required: [subtask, backpressureLevel, backpressure-level, ratio, idleRatio, busyRatio]
  properties: {subtask: {type: integer}, backpressureLevel: {$ref: '#/PressureLevel'}, backpressure-level: {$ref: '#/PressureLevel'}, ratio: {type: number},
               idleRatio: {type: number}, busyRatio: {type: number}}
SubtaskTimes:
  type: object
  required: [id, name, now, subtasks]
  properties:
    id: {type: string}
    name: {type: string}
    now: {type: integer}
    subtasks:
      type: array
      items:
        type: object
        required: [subtask, host, endpoint, duration, timestamps]
        properties: {subtask: {type: integer}, host: {type: string}, endpoint: {type: string}, duration: {type: integer},
                     timestamps: {type: object, additionalProperties: {type: integer}}}
VertexTaskManagers:
  type: object
  required: [id, name, now, taskmanagers]
  properties: {id: {type: string}, name: {type: string}, now: {type: integer}, taskmanagers: {type: array, items: {$ref: '#/VertexTaskManager'}}}
VertexTaskManager:
  type: object
  required: [host, endpoint, status, start-time, end-time, duration, metrics, status-counts, taskmanager-id, aggregated]
  properties: {host: {type: string}, endpoint: {type: string}, status: {$ref: '#/TaskState'}, start-time: {type: integer}, end-time: {type: integer},
               duration: {type: integer}, metrics: {$ref: '#/Counters'}, status-counts: {type: object, additionalProperties: {type: integer}},
               taskmanager-id: {type: string}, aggregated: {$ref: '#/Aggregated'}}
VertexAccumulators: {type: object, required: [id, user-accumulators], properties: {id: {type: string}, user-accumulators: {type: array, items: {}}}}
SubtasksAccumulators:
  type: object
  required: [id, parallelism, subtasks]
  properties:
    id: {type: string}
    parallelism: {type: integer}
    subtasks:
      type: array
      items:
        type: object
        required: [subtask, attempt, host, endpoint, user-accumulators]
        properties: {subtask: {type: integer}, attempt: {type: integer}, host: {type: string}, endpoint: {type: string},
                     user-accumulators: {type: array, items: {}}}
ProgramSteps:
  type: object
  required: [hosted, tables]
  properties:
    hosted: {type: array, items: {type: object, required: [id, name], properties: {id: {type: string}, name: {type: string}}}}
    tables: {type: array, items: {type: string}}
    flink: {type: [string, 'null'], description: The runtime of its Java code.}
FlinkPiece:
  type: object
  required: [path, size, data]
  properties:
    path: {type: string, description: The savepoint's folder.}
    size: {type: integer, description: The bytes of the whole file.}
    data: {type: string, description: The piece in base64.}
ChainReports:
  type: object
  required: [tasks, serialized]
  properties: {tasks: {type: integer}, serialized: {type: string, description: Serialized Java objects in base64.}}
AttemptAccumulators:
  type: object
  required: [subtask, attempt, id, user-accumulators]
  properties: {subtask: {type: integer}, attempt: {type: integer}, id: {type: string}, user-accumulators: {type: array, items: {}}}

# --- Checkpoints and savepoints -------------------------------------------------------------------
Checkpoints:
  type: object
  required: [counts, summary, latest, history]
  properties:
    counts:
      type: object
      required: [restored, total, in_progress, completed, failed]
      properties: {restored: {type: integer}, total: {type: integer}, in_progress: {type: integer}, completed: {type: integer}, failed: {type: integer}}
    summary:
      type: object
      required: [checkpointed_size, state_size, end_to_end_duration, alignment_buffered, processed_data, persisted_data]
      properties: {checkpointed_size: {$ref: '#/Spread'}, state_size: {$ref: '#/Spread'}, end_to_end_duration: {$ref: '#/Spread'},
                   alignment_buffered: {$ref: '#/Spread'}, processed_data: {$ref: '#/Spread'}, persisted_data: {$ref: '#/Spread'}}
    latest:
      type: object
      required: [completed, savepoint, failed, restored]
      properties: {completed: {anyOf: [{$ref: '#/Checkpoint'}, {type: 'null'}]}, savepoint: {anyOf: [{$ref: '#/LatestSavepoint'}, {type: 'null'}]},
                   failed: {anyOf: [{$ref: '#/Checkpoint'}, {type: 'null'}]}, restored: {anyOf: [{$ref: '#/Restored'}, {type: 'null'}]}}
    history: {type: array, items: {$ref: '#/Checkpoint'}}
Spread:
  type: object
  required: [min, max, avg, p50, p90, p95, p99, p999]
  properties: {min: {type: integer}, max: {type: integer}, avg: {type: integer}, p50: {$ref: '#/Quantile'}, p90: {$ref: '#/Quantile'},
               p95: {$ref: '#/Quantile'}, p99: {$ref: '#/Quantile'}, p999: {$ref: '#/Quantile'}}
Quantile: {anyOf: [{type: number}, {enum: ['NaN']}]}
CheckpointStatus: {enum: [IN_PROGRESS, COMPLETED, FAILED]}
CheckpointType: {enum: [CHECKPOINT, UNALIGNED_CHECKPOINT, SAVEPOINT, SYNC_SAVEPOINT]}
Checkpoint:
  type: object
  required: [className, id, status, is_savepoint, savepointFormat, trigger_timestamp, latest_ack_timestamp, checkpointed_size, state_size, end_to_end_duration,
             alignment_buffered, processed_data, persisted_data, num_subtasks, num_acknowledged_subtasks, checkpoint_type, tasks]
  properties: {className: {enum: [in_progress, completed, failed]}, id: {type: integer}, status: {$ref: '#/CheckpointStatus'}, is_savepoint: {type: boolean},
               savepointFormat: {type: [string, 'null']}, trigger_timestamp: {type: integer}, latest_ack_timestamp: {type: integer},
               checkpointed_size: {type: integer}, state_size: {type: integer}, end_to_end_duration: {type: integer}, alignment_buffered: {type: integer},
               processed_data: {type: integer}, persisted_data: {type: integer}, num_subtasks: {type: integer}, num_acknowledged_subtasks: {type: integer},
               checkpoint_type: {$ref: '#/CheckpointType'},
               tasks: {type: object, additionalProperties: {$ref: '#/VertexCheckpoint'}, description: By the id of each vertex; empty except in the details.},
               external_path: {type: [string, 'null']}, discarded: {type: boolean}, failure_timestamp: {type: integer}, failure_message: {type: string},
               failure_code: {type: string, x-weir: own, description: A failure code from docs/reference/warnings.md.}}
LatestSavepoint:
  type: object
  required: [className, id, status, is_savepoint, savepointFormat, trigger_timestamp, checkpoint_type, external_path, discarded]
  properties: {className: {type: string}, id: {type: integer}, status: {$ref: '#/CheckpointStatus'}, is_savepoint: {type: boolean},
               savepointFormat: {type: string}, trigger_timestamp: {type: integer}, checkpoint_type: {$ref: '#/CheckpointType'}, external_path: {type: string},
               discarded: {type: boolean}}
Restored:
  type: object
  required: [id, restore_timestamp, is_savepoint, external_path]
  properties: {id: {type: integer}, restore_timestamp: {type: integer}, is_savepoint: {type: boolean}, external_path: {type: [string, 'null']}}
VertexCheckpoint:
  description: Only the path of one vertex has summary and subtasks.
  type: object
  required: [id, status, latest_ack_timestamp, checkpointed_size, state_size, end_to_end_duration, alignment_buffered, processed_data, persisted_data,
             num_subtasks, num_acknowledged_subtasks]
  properties: {id: {type: integer}, status: {$ref: '#/CheckpointStatus'}, latest_ack_timestamp: {type: integer}, checkpointed_size: {type: integer},
               state_size: {type: integer}, end_to_end_duration: {type: integer}, alignment_buffered: {type: integer}, processed_data: {type: integer},
               persisted_data: {type: integer}, num_subtasks: {type: integer}, num_acknowledged_subtasks: {type: integer},
               summary: {anyOf: [{$ref: '#/SubtaskSpreads'}, {type: 'null'}]}, subtasks: {type: array, items: {$ref: '#/SubtaskCheckpoint'}}}
SubtaskSpreads:
  type: object
  required: [checkpointed_size, state_size, end_to_end_duration, checkpoint_duration, alignment, start_delay]
  properties:
    checkpointed_size: {$ref: '#/Spread'}
    state_size: {$ref: '#/Spread'}
    end_to_end_duration: {$ref: '#/Spread'}
    checkpoint_duration: {type: object, required: [sync, async], properties: {sync: {$ref: '#/Spread'}, async: {$ref: '#/Spread'}}}
    alignment:
      type: object
      required: [buffered, processed, persisted, duration]
      properties: {buffered: {$ref: '#/Spread'}, processed: {$ref: '#/Spread'}, persisted: {$ref: '#/Spread'}, duration: {$ref: '#/Spread'}}
    start_delay: {$ref: '#/Spread'}
SubtaskCheckpoint:
  description: A subtask that has not acknowledged has no figures.
  type: object
  required: [index, status]
  properties:
    className: {type: string}
    index: {type: integer}
    status: {type: string}
    ack_timestamp: {type: integer}
    end_to_end_duration: {type: integer}
    checkpointed_size: {type: integer}
    state_size: {type: integer}
    checkpoint: {type: object, required: [sync, async], properties: {sync: {type: integer}, async: {type: integer}}}
    alignment:
      type: object
      required: [buffered, processed, persisted, duration]
      properties: {buffered: {type: integer}, processed: {type: integer}, persisted: {type: integer}, duration: {type: integer}}
    start_delay: {type: integer}
    unaligned_checkpoint: {type: boolean}
    aborted: {type: boolean}
CheckpointConfig:
  type: object
  required: [mode, interval, timeout, min_pause, max_concurrent, externalization, state_backend, checkpoint_storage, unaligned_checkpoints,
             tolerable_failed_checkpoints, aligned_checkpoint_timeout, checkpoints_after_tasks_finish, state_changelog_enabled,
             changelog_periodic_materialization_interval, changelog_storage]
  properties:
    mode: {enum: [exactly_once, at_least_once]}
    interval: {type: integer}
    timeout: {type: integer}
    min_pause: {type: integer}
    max_concurrent: {type: integer}
    externalization:
      type: object
      required: [enabled, delete_on_cancellation]
      properties: {enabled: {type: boolean}, delete_on_cancellation: {type: boolean}}
    state_backend: {type: string}
    checkpoint_storage: {type: string}
    unaligned_checkpoints: {type: boolean}
    tolerable_failed_checkpoints: {type: integer}
    aligned_checkpoint_timeout: {type: integer}
    checkpoints_after_tasks_finish: {type: boolean}
    state_changelog_enabled: {type: boolean}
    changelog_periodic_materialization_interval: {type: integer}
    changelog_storage: {type: string}
DirCheck:
  type: object
  required: [errors, pending-ms]
  properties: {errors: {type: array, items: {type: string}},
               pending-ms: {type: integer, description: For how long the check has been under way; -1 if it is over.}}
Collected:
  type: object
  required: [retained, removed, verified, problems]
  properties:
    retained: {type: array, items: {type: integer}}
    removed:
      type: object
      required: [checkpoints, shared-files, shared-bytes]
      properties: {checkpoints: {type: integer}, shared-files: {type: integer}, shared-bytes: {type: integer}}
    verified:
      type: [object, 'null']
      required: [files, bytes, replaced, unchecked]
      properties: {files: {type: integer}, bytes: {type: integer}, replaced: {type: integer}, unchecked: {type: integer}}
    problems:
      type: array
      items:
        type: object
        required: [kind, path, message]
        properties: {kind: {enum: [missing, damaged, foreign, unreadable, unswept, unchecked]}, path: {type: string}, message: {type: string}}
SavedState:
  type: object
  required: [path, jobid, name, checkpoint, timestamp, origin, bytes, maxParallelism, operators]
  properties:
    path: {type: string}
    jobid: {type: string}
    name: {type: string}
    checkpoint: {type: integer}
    timestamp: {type: integer}
    origin: {enum: [running, stopped, broken]}
    bytes: {type: integer}
    maxParallelism: {type: integer}
    operators:
      type: array
      items:
        type: object
        required: [operator, title, parallelism, keyed]
        properties: {operator: {type: [string, 'null']}, title: {type: [string, 'null']}, parallelism: {type: integer}, keyed: {type: boolean}}
SavedRows:
  type: object
  required: [rows, entries, bytes, next]
  properties: {rows: {type: array, items: {}}, entries: {type: integer}, bytes: {type: integer}, next: {type: [integer, 'null']}}
KeyedOperators:
  type: object
  required: [jobid, name, operators]
  properties:
    jobid: {type: string}
    name: {type: string}
    operators:
      type: array
      items:
        type: object
        required: [operator, title, parallelism, key]
        properties:
          operator: {type: string}
          title: {type: string}
          parallelism: {type: integer}
          key: {type: array, items: {type: object, required: [name, type], properties: {name: {type: string}, type: {type: string}}}}
KeyRows:
  type: object
  required: [jobid, operator, checkpoint, timestamp, rows, truncated]
  properties: {jobid: {type: string}, operator: {type: string}, checkpoint: {type: integer}, timestamp: {type: integer},
               rows: {type: array, items: {}}, truncated: {type: boolean}}
MaterializedViews:
  type: object
  required: [views]
  properties: {views: {type: array, items: {$ref: '#/MaterializedView'}}}
ViewStatus: {enum: [STARTING, LOADING, RUNNING, FINISHED, STALE, DISCONNECTED, RESTARTING, STOPPED, FAILED]}
ViewWarnings: {type: array, items: {type: string}, description: Why the rows may differ from the query's result.}
MaterializedView:
  type: object
  required: [database, name, status, timestamp, ageMs, complete, consistent, warnings, group, groupId, reads, key, jobId, jobName, next, nextJobId, id]
  properties: {database: {type: string}, name: {type: string}, status: {$ref: '#/ViewStatus'},
               timestamp: {type: [integer, 'null'], description: When the served checkpoint began.},
               ageMs: {type: [integer, 'null']}, complete: {type: boolean}, consistent: {type: boolean}, warnings: {$ref: '#/ViewWarnings'},
               group: {type: [string, 'null']}, groupId: {type: [string, 'null']},
               reads: {type: array, items: {type: string}, description: The views that its query names.},
               key: {type: array, items: {type: string}, description: The columns of its key.},
               jobId: {type: [string, 'null']}, jobName: {type: [string, 'null']},
               id: {type: string, description: A view that is dropped and created again gets another.}, nextJobId: {type: [string, 'null']},
               next: {type: [string, 'null'], description: A sentence about the job that is to replace the serving one.}}
ViewRows:
  type: object
  required: [status, timestamp, ageMs, complete, consistent, rows]
  properties: {status: {$ref: '#/ViewStatus'}, timestamp: {type: integer, description: When the served checkpoint began.},
               ageMs: {type: integer, description: "Includes the outage or lag of a source, and the age of the views that the view's job reads."},
               complete: {type: boolean, description: False during the initial snapshot.},
               consistent: {type: boolean, description: False if the rows may show part of a transaction.},
               rows: {type: array, items: {}}, warnings: {$ref: '#/ViewWarnings'}}
ViewsRead:
  type: array
  description: The materialized views that a statement reads, with the members of ViewRows. One that has not run has only their names.
  items:
    type: object
    required: [name]
    properties: {name: {type: string}, status: {$ref: '#/ViewStatus'}, timestamp: {type: integer}, ageMs: {type: integer},
                 complete: {type: boolean}, consistent: {type: boolean}, warnings: {$ref: '#/ViewWarnings'}}
Fate: {enum: [kept, converted, new, lost]}
FromNowOn: {type: boolean, description: 'The state is taken over, but differs from what the new job would have built up by itself.'}
TableChanges:
  type: array
  description: The tables that may not end up with the new job's result, since they keep what the old job has written.
  items:
    type: object
    required: [table, why, stays]
    properties: {table: {type: string}, why: {type: string}, stays: {type: string, description: What stays in the table.}}
StatePlan:
  type: object
  required: [states, changes, refusal]
  properties:
    changes: {$ref: '#/TableChanges'}
    states:
      type: array
      items:
        type: object
        required: [operator, title, fate, why, fromNowOn, bytes]
        properties: {operator: {type: [string, 'null']}, title: {type: [string, 'null']}, fate: {$ref: '#/Fate'}, why: {type: [string, 'null']},
                     fromNowOn: {$ref: '#/FromNowOn'}, bytes: {type: [integer, 'null']}}
    refusal: {type: [string, 'null']}
    ofFlink: {type: boolean, description: True if Flink has written the savepoint.}
    advice: {type: [string, 'null'], description: 'With ofFlink, what to do about the refusal.'}
    notices: {type: array, items: {$ref: '#/Problem'}, description: As in the answer of POST /sql.}

# --- History, causes, alerts, releases ------------------------------------------------------------
Series: {description: 'For each name, a value for each step.', type: object, additionalProperties: {type: array, items: {type: [number, 'null']}}}
History:
  type: object
  required: [from, step, begins]
  properties: {from: {type: integer}, step: {type: integer}, begins: {type: [integer, 'null'], description: The oldest sample that this JobManager has.},
               series: {$ref: '#/Series', description: With the parameter job or taskmanager.},
               jobs: {type: object, additionalProperties: {$ref: '#/Series'}, description: With the parameter jobs.}}
Events: {type: object, required: [events], properties: {events: {type: array, items: {$ref: '#/Event'}}}}
Event:
  type: object
  required: [at, kind, job, subject, text, user]
  properties: {at: {type: integer}, kind: {enum: [job, release, restart, checkpoint, leader, machine, setting, alert]}, job: {type: [string, 'null']},
               subject: {type: string}, text: {type: string, description: Continues the subject.}, user: {type: [string, 'null']}}
Why:
  type: object
  required: [verdict, headline, detail, since, changed, causes]
  properties: {verdict: {$ref: '#/Verdict'}, headline: {type: string}, detail: {type: string}, since: {type: [integer, 'null']},
               changed: {type: array, items: {$ref: '#/Event'}, description: What happened in the five minutes before since.},
               causes: {type: array, items: {$ref: '#/Cause'}}}
Cause:
  type: object
  required: [kind, headline, detail, vertex, subtask, since, evidence, advice]
  properties:
    kind:
      enum: [slots, leader, link, restarting, restarts, failed, checkpoint-store, barrier, connector, hot-key, memory, busy, idle-split, late, bad-records, release,
             ahead, ahead-records, no-checkpoints, view-switch, followed-view, function, aligned, taskmanager, maintenance, no-watermark]
    headline: {type: string}
    detail: {type: string}
    vertex: {type: [string, 'null']}
    subtask: {type: [integer, 'null']}
    since: {type: [integer, 'null']}
    evidence: {type: object, additionalProperties: {type: number}}
    advice: {type: array, items: {$ref: '#/Advice'}}
Advice:
  type: object
  required: [text, command, action]
  properties: {text: {type: string}, command: {type: [string, 'null']},
               action: {enum: [machines, failures, checkpoints, rejected, config, rescale, go-back, null]}}
Alerts:
  type: object
  required: [firing, webhook, rules, warning]
  properties:
    firing: {type: array, items: {$ref: '#/Alert'}}
    webhook:
      type: object
      required: [configured, host, lastError, owed]
      properties: {configured: {type: boolean}, host: {type: [string, 'null']}, lastError: {type: [string, 'null']},
                   owed: {type: integer, description: Messages that wait to be delivered.}}
    rules: {type: array, items: {$ref: '#/AlertRule'}}
    warning: {type: [string, 'null'], description: Why the list of alerts is not complete.}
RuleName: {enum: [failed, restarts, checkpoint, behind, lost, memory, certificate, ahead, refused, snapshots, tables, excluded]}
Alert:
  type: object
  required: [id, rule, subject, job, since, text]
  properties: {id: {type: string}, rule: {$ref: '#/RuleName'}, subject: {type: string}, job: {type: [string, 'null']}, since: {type: integer},
               text: {type: string}}
AlertRule:
  type: object
  required: [rule, title, text, limit, 'on', settings]
  properties: {rule: {$ref: '#/RuleName'}, title: {type: string}, text: {type: string}, limit: {type: string}, 'on': {type: boolean},
               settings: {type: array, items: {type: string}}}
Releases:
  type: object
  required: [name, current, releases, explain]
  properties: {name: {type: string}, current: {type: integer}, releases: {type: array, items: {$ref: '#/Release'}, description: The newest first.},
               explain: {type: [string, 'null']}, restorePoints: {type: array, items: {$ref: '#/RestorePoint'}, description: The newest first.}}
RestorePoint:
  type: object
  required: [release, at, savepoint]
  properties: {release: {type: integer, description: The release whose job had this state.}, at: {type: integer}, savepoint: {type: string}}
RewindPlan:
  type: object
  required: [restorePoint, sinks, undo]
  properties:
    restorePoint: {$ref: '#/RestorePoint'}
    undo: {type: string, description: What becomes of the current state.}
    ttl: {type: string, description: What becomes of state with a TTL.}
    sinks: {type: array, items: {type: object, required: [table, effect, text],
                                 properties: {table: {type: string}, effect: {enum: [exact, rewritten, overwritten, repeated, refused]}, text: {type: string}}}}
Release:
  type: object
  required: [number, job, language, text, user, at, savepoint, state, failure, back]
  properties: {number: {type: integer}, job: {type: [string, 'null']}, language: {enum: [sql, yaml]}, text: {type: [string, 'null']},
               user: {type: [string, 'null']}, at: {type: integer}, savepoint: {type: [string, 'null']},
               state: {enum: [stopping, starting, running, replaced, ended, failed]}, failure: {type: [string, 'null']},
               failureCode: {type: string, description: 'A failure code from docs/reference/warnings.md, if the release never started.'},
               rewoundTo: {type: integer, description: 'The time of the restore point, if the release is a rewind.'},
               rollBackOnFailure: {type: boolean, description: As in the request. Missing while the cluster does not support it.},
               back: {type: [integer, 'null'], description: The number of the release that this one went back to.}}
ReleaseRequest:
  type: object
  properties: {text: {type: string}, session: {type: string}, from: {enum: [savepoint, scratch]}, allowLoss: {type: boolean}, dryRun: {type: boolean},
               resetWatermark: {type: string, description: "A time or none, to which the savepoint's watermarks are set back if they are ahead of the clock."},
               back: {type: integer, description: 'The number of a release to go back to, instead of a text.'}, requestId: {type: string},
               language: {enum: [sql, yaml], description: By default that of the current release.}, name: {type: string, description: Names the text in errors.},
               parallelism: {type: integer},
               rewindTo: {type: string, description: 'Starts from the newest restore point at or before a time in UTC, or one such as "2 h ago".'},
               rewindToRelease: {type: integer, description: Starts from the newest restore point of this release. A rewind needs no text.},
               rollBackOnFailure: {type: boolean, description: 'The cluster rolls the release back if it fails before its first checkpoint, as for weir apply.'},
               allowDuplicates: {type: boolean, description: 'Lets the way back or a rewind repeat rows, and lets sources move backwards.'},
               moveSources: {type: object, additionalProperties: {type: string},
                             description: "For each source table, where it continues: earliest, latest, a time in UTC, or offsets such as 0:42,TOPIC/1:17."},
               files: {$ref: '#/CodeFiles'},
               skipCheck: {type: boolean, description: "Releases without checking the new job's tables, as when a server is down."}}
ReleaseBegun:
  type: object
  required: [number, job]
  properties: {number: {type: integer}, job: {type: string, description: The new job's id.},
               rescaling: {type: string, description: Which parallelism the way back does not keep.}, moves: {$ref: '#/SourceMoves'}}
SourceMoves:
  type: array
  description: The moves of the sources' positions. Missing if there are none.
  items: {type: object, required: [table, partition, from, to, skipped, readAgain],
          properties: {table: {type: string}, partition: {type: string, description: TOPIC/NUMBER}, to: {type: integer},
                       from: {type: integer, description: "The saved offset; for a running job, that of its last checkpoint."},
                       skipped: {type: integer}, readAgain: {type: integer}}}
ReleasePlan:
  type: object
  required: [number, reads, state, changes, twice, refusal]
  properties:
    number: {type: integer}
    reads: {type: string, description: From where the new job reads.}
    changes: {$ref: '#/TableChanges'}
    twice: {type: [string, 'null'], description: Which results would be written twice.}
    moves: {$ref: '#/SourceMoves'}
    rewind: {$ref: '#/RewindPlan'}
    watermark: {type: string, description: What resetWatermark means for the results.}
    passwords: {type: string, description: The warning that the text has a password written out.}
    warnings: {type: array, description: Warnings that the new job would start with. Missing if there are none.,
               items: {type: object, required: [code, text], properties: {code: {type: string}, text: {type: string}}}}
    notices: {type: array, items: {$ref: '#/Problem'}, description: As in the answer of POST /sql.}
    refusal: {type: [string, 'null'], description: Why the release would be refused.}
    unchanged: {type: boolean, description: The job runs this text already.}
    stopsCheckpoints: {type: boolean, description: 'The job takes checkpoints, and the release would not.'}
    parallelism: {type: integer, description: 'The parallelism that overrides the text, from the request or a rescaling; 0 if there is none.'}
    rescaling: {type: string, description: Which parallelism the way back does not keep.}
    state:
      type: array
      items:
        type: object
        required: [step, operator, fate, bytes, why, fromNowOn]
        properties: {step: {type: string}, operator: {type: string}, fate: {$ref: '#/Fate'}, bytes: {type: [integer, 'null']}, why: {type: string},
                     fromNowOn: {$ref: '#/FromNowOn'}}

# --- SQL and dashboards ---------------------------------------------------------------------------
Upload:
  type: object
  required: [stored, received]
  properties: {stored: {type: boolean}, received: {type: integer, description: The offset of the next part. A new leader begins at 0.}}
CodeFiles:
  type: object
  description: For each path of a file of code in the text, the uploaded file as weir-code://SHA256/NAME.
  additionalProperties: {type: string}
SqlRequest:
  type: object
  required: [text]
  properties:
    text: {type: string}
    session: {type: [string, 'null']}
    files: {$ref: '#/CodeFiles'}
    requestId: {type: string}
    jobId: {type: string, description: The id for the script's only job. It has 32 lower-case hex digits.}
    from: {type: integer}
    name: {type: string}
    parallelism: {type: integer}
    savepointPath: {type: string}
    allowNonRestoredState: {type: boolean}
    resetWatermark: {type: string, description: "A time or none, to which the savepoint's watermarks are set back if they are ahead of the clock."}
    parameters: {type: array, items: {}, description: 'A value for each ? of the text: null, a boolean, a number, a string, or {type, value}.'}
    inlineRows: {type: boolean, description: Asks for the rows of a small query of a materialized view in the response.}
    resultFormat: {enum: [json, arrow], description: The preferred encoding of the rows of SELECTs.}
    preview:
      type: object
      required: [from]
      properties: {from: {enum: [now, last]}}
      description: Runs each SELECT, and the SELECT of each INSERT, in preview slots. Nothing is written or stored.
SqlAnswer:
  type: object
  required: [results, problems, notices]
  properties: {results: {type: array, items: {$ref: '#/SqlResult'}}, problems: {type: array, items: {$ref: '#/Problem'}},
               notices: {type: array, items: {$ref: '#/Problem'}}, errors: {type: array, items: {type: string}}, next: {type: [integer, 'null']},
               session: {type: [string, 'null']}}
SqlResult:
  description: docs/reference/sql/http.md says which kind has which fields.
  type: object
  required: [kind, line, wait]
  properties: {kind: {enum: [DONE, ROWS, JOB, SELECT, STOP]}, line: {type: integer}, wait: {type: boolean}, columns: {type: array, items: {$ref: '#/Column'}},
               rows: {type: array, items: {type: object, additionalProperties: {}}}, verbatim: {type: boolean}, jobId: {type: [string, 'null']},
               jobName: {type: [string, 'null']}, resultId: {type: [string, 'null']}, updating: {type: boolean}, bounded: {type: boolean},
               summary: {type: string}, triggerId: {type: string}, grows: {type: boolean, description: Whether some of the job's state grows without end.},
               checkpoints: {type: boolean, description: Whether the job takes checkpoints.},
               column: {type: integer, description: Where a query begins in its line.},
               view: {type: string, description: The materialized view that the job maintains.}, viewId: {type: string},
               followsViews: {type: boolean, description: Whether the view's job follows other views.},
               replaces: {type: boolean, description: Whether the view's statement has OR REPLACE.}, views: {$ref: '#/ViewsRead'},
               sink: {type: [string, 'null'], description: 'In a preview, the table that would get the rows.'}}
Column: {type: object, required: [name, type], properties: {name: {type: string}, type: {type: string}, nullable: {type: boolean},
         originalName: {type: string, description: "The name in the query, if a result has renamed the column."}}}
SqlRows:
  type: object
  required: [next, state, waitingFor, failure, rows]
  properties: {next: {type: integer}, state: {$ref: '#/JobState'}, waitingFor: {type: [string, 'null']}, failure: {type: [string, 'null']},
               views: {$ref: '#/ViewsRead'},
               rows: {type: array, items: {type: object, additionalProperties: {}}, description: 'Each has op (+I, -U, +U or -D), then the columns.'}}
SqlWords:
  type: object
  required: [keywords, functions]
  properties:
    keywords: {type: array, items: {type: string}}
    functions:
      type: array
      items: {type: object, required: [name, signature, help], properties: {name: {type: string}, signature: {type: string}, help: {type: string}}}
Catalog:
  type: object
  required: [name, version, databases, objects]
  properties: {name: {type: string}, version: {type: integer}, databases: {type: array, items: {type: string}},
               objects: {type: array, items: {$ref: '#/CatalogObject'}},
               catalogs: {type: array, description: The stored outside catalogs.,
                          items: {type: object, required: [name, text], properties: {name: {type: string}, text: {type: string}}}}}
CatalogObject:
  type: object
  required: [database, name, kind, version]
  properties: {database: {type: string}, name: {type: string}, kind: {enum: [TABLE, VIEW, MODEL]}, version: {type: integer}, text: {type: string},
               columns: {type: array, items: {$ref: '#/Column'}}, problem: {type: [string, 'null']}}
Dashboards:
  type: object
  required: [dashboards]
  properties: {dashboards: {type: array, items: {type: object, required: [name, title], properties: {name: {type: string}, title: {type: string}}}}}
DashboardName: {type: object, required: [name], properties: {name: {type: string}}}
Dashboard:
  type: object
  required: [name, title, description, version, refresh-ms, now, panels, jobs, jobmanagers]
  properties:
    name: {type: string}
    title: {type: string}
    description: {type: string}
    version: {type: string}
    refresh-ms: {type: integer}
    now: {type: integer}
    panels: {type: array, items: {$ref: '#/Panel'}}
    jobs: {type: array, items: {anyOf: [{$ref: '#/JobHealth'}, {type: object, required: [name, jid], properties: {name: {type: string}, jid: {type: 'null'}}}]}}
    jobmanagers: {type: array, items: {type: string}}
JobHealth:
  type: object
  required: [name, jid, state, restarts, checkpoint-time, waiting-for, failure, servers]
  properties: {name: {type: string}, jid: {type: string}, state: {$ref: '#/JobState'}, restarts: {type: integer}, checkpoint-time: {type: integer},
               waiting-for: {type: [string, 'null']}, failure: {type: [string, 'null']}, servers: {type: array, items: {$ref: '#/Server'}}}
Panel:
  type: object
  required: [title, draw, unit, width, red, place, reading, version, age-ms, error]
  properties:
    title: {type: string}
    draw: {enum: [figure, lines, bars, table, grid, map]}
    unit: {type: string}
    width: {type: integer}
    red:
      type: [object, 'null']
      required: [op, column, value]
      properties: {op: {enum: [all, '=', '<>', '<', '<=', '>', '>=']}, column: {type: [string, 'null']}, value: {type: [number, string]}}
    place: {type: string}
    reading: {type: boolean}
    version: {type: [string, 'null'], description: Changes when the rows do.}
    age-ms: {type: integer}
    error: {type: [string, 'null']}
PanelRows:
  type: object
  required: [columns, rows, cut]
  properties:
    columns: {type: array, items: {type: object, required: [name, kind], properties: {name: {type: string}, kind: {enum: [text, number, boolean, time]}}}}
    rows: {type: array, items: {type: array, items: {type: [string, number, boolean, 'null']}}}
    cut: {type: boolean}
    warning: {type: string}
    views: {$ref: '#/ViewsRead'}

# --- Flink's SQL Gateway ---------------------------------------------------------------------------
GatewayInfo: {type: object, required: [productName, version], properties: {productName: {type: string}, version: {type: string}}}
GatewayVersions: {type: object, required: [versions], properties: {versions: {type: array, items: {type: string}}}}
GatewaySession: {type: object, required: [sessionHandle], properties: {sessionHandle: {type: string}}}
GatewayConfig: {type: object, required: [properties], properties: {properties: {type: object, additionalProperties: {type: string}}}}
GatewayCandidates: {type: object, required: [candidates], properties: {candidates: {type: array, items: {type: string}}}}
GatewayOperation: {type: object, required: [operationHandle], properties: {operationHandle: {type: string}}}
GatewayStatus: {type: object, required: [status], properties: {status: {enum: [RUNNING, FINISHED, CANCELED, CLOSED, ERROR]}}}
GatewayPage:
  type: object
  required: [resultType]
  properties:
    resultType: {enum: [NOT_READY, PAYLOAD, EOS]}
    isQueryResult: {type: boolean}
    resultKind: {enum: [SUCCESS, SUCCESS_WITH_CONTENT]}
    jobID: {type: string}
    nextResultUri: {type: string}
    notices: {type: array, description: "Weir's own, on the first page: as in the answer of POST /sql."}
    views: {$ref: '#/ViewsRead'}
    results:
      type: object
      required: [columns, rowFormat, data]
      properties: {columns: {type: array}, rowFormat: {enum: [JSON, PLAIN_TEXT]}, data: {type: array}}
