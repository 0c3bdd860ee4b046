# A paused leader resumes beside its successor, and both create and count the pods of a Job. A leader may also crash.
system: failover
options: {workload: job, fault: "pause,crash"}
size: {nodes: 1, faults: 2}
expected: holds
refines: [job]
distinct:
  - {size: {}, states: 329, since: 1.34}
