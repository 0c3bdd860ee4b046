# A leader is paused at any point of a rolling update, and goes on beside its successor.
system: failover
options: {workload: deployment, fault: pause}
size: {nodes: 1}
expected: holds
refines: [surge]
distinct:
  - {size: {}, states: 443, release: 1.34}
  - {size: {}, states: 410, since: 1.36}
