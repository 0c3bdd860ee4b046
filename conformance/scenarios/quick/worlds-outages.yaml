# Random kubelets of three nodes in two zones are cut off for a while, and their pods tolerate that for random times.
system: worlds
size: {worlds: 12}
options: {family: outages}
expected: holds
refines: [nodes, taint_eviction]
distinct:
  - {size: {worlds: 12}, states: 13, since: 1.34}
