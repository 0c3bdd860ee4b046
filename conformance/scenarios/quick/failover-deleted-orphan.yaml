# The garbage collector removes an owner before it observes the pod that it is to orphan, and then deletes that pod.
# A garbage collector that has observed all pods prevents that.
system: failover
options: {workload: orphan-deletion, fault: none}
forbid: [deleted_orphan]
expected: violated
property: deleted_orphan
bug: {reference: "k/k#26120", control: {delays: 0}}
distinct:
  - {size: {}, states: 71, since: 1.34}
