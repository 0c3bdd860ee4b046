# A leader is cut off while it replaces a pod of a StatefulSet. With a fix, its late deletion names a UID, and spares the successor.
system: failover
size: {nodes: 1}
options: {workload: statefulset, fault: partition, fixes: deletes_with_uid}
expected: holds
refines: [stateful_set]
distinct:
  - {size: {}, states: 98, release: 1.34}
  - {size: {}, states: 86, since: 1.36}
