# A leader is paused during the update of a StatefulSet, and resumes. The StatefulSet gets its pod back.
system: failover
size: {nodes: 1}
options: {workload: statefulset, fault: pause}
expected: holds
refines: [stateful_set]
