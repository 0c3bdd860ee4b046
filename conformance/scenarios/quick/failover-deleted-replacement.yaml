# A leader is cut off while its deletion of a StatefulSet's pod is in flight. The deletion hits the pod's replacement.
# A uid as its precondition would prevent that.
system: failover
size: {deletions: 1}
options: {workload: statefulset, fault: partition}
forbid: [deleted_replacement]
expected: violated
property: deleted_replacement
bug: {control: {fixes: deletes_with_uid}}
distinct:
  - {size: {}, states: 367, release: 1.34}
  - {size: {}, states: 331, since: 1.36}
