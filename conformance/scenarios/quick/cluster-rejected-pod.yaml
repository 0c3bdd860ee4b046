# The pod of a ReplicaSet is rejected at first, and is deleted by a user later: there is never more than one.
system: control-plane
options: {cluster: rejected-pod}
expected: holds
refines: [replica_set]
distinct:
  - {size: {}, states: 352, release: 1.34}
  - {size: {}, states: 189, since: 1.36}
