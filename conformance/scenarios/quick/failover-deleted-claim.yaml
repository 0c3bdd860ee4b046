# A former leader observes the new pod of a StatefulSet before its new size, and hands the pod's claim to the garbage collector.
# The retention policy Retain prevents that.
system: failover
options: {workload: statefulset-claims, fault: pause}
forbid: [deleted_claim]
expected: violated
property: deleted_claim
bug: {control: {when_scaled: Retain}}
distinct:
  - {size: {}, states: 352, release: 1.34}
  - {size: {}, states: 291, since: 1.36}
