# A ReplicaSet is scaled from two pods to one, and deletes one of them.
system: control-plane
options: {cluster: scaled-down}
expected: holds
refines: [replica_set, ownership]
distinct:
  - {size: {}, states: 30, release: 1.34}
  - {size: {}, states: 24, since: 1.36}
