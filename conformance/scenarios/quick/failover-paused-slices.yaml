# A leader is paused or lost, or a response is, while a Service gets its first pod. In the end, that is listed once.
system: failover
size: {nodes: 1, deletions: 0}
options: {workload: service, fault: "pause,crash,apiserver"}
expected: holds
refines: [endpoints]
distinct:
  - {size: {}, states: 304, since: 1.34}
