# A leader is cut off during a rolling update, and its last request arrives after its successor has begun.
system: failover
size: {nodes: 1}
options: {workload: deployment, fault: partition}
expected: holds
refines: [surge]
distinct:
  - {size: {}, states: 276, release: 1.34}
  - {size: {}, states: 258, since: 1.36}
