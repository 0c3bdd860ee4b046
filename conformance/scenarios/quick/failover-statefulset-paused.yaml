# A leader is paused during the update of a StatefulSet, and resumes. The StatefulSet gets its pod back.
system: failover
size: {nodes: 1}
options: {workload: statefulset, fault: pause}
expected: holds
refines: [stateful_set]
distinct:
  - {size: {}, states: 185, release: 1.34}
  - {size: {}, states: 160, since: 1.36}
