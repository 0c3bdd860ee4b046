# The garbage collector ends a deletion in the foreground before it observes the owner's pod.
# A garbage collector that has observed all pods prevents that.
system: failover
options: {workload: foreground-deletion, fault: none}
forbid: [remaining_dependent]
expected: violated
property: remaining_dependent
bug: {reference: "k/k#26120", control: {delays: 0}}
distinct:
  - {size: {}, states: 44, since: 1.34}
