# A ReplicaSet is scaled from zero to one and back. Its controller may act on the outdated spec, and ends without pods.
system: control-plane
options: {cluster: scaled-back}
expected: holds
refines: [replica_set]
distinct:
  - {size: {}, states: 491, release: 1.34}
  - {size: {}, states: 248, since: 1.36}
