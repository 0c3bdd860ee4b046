# A list misses a pod that was created and deleted. As in a release, nothing queues its ReplicaSet: that breaks expiry_queues.
system: control-plane
options: {cluster: short-lived-pod}
expected: violated
property: refinement
refines: [replica_set]
distinct:
  - {size: {}, states: 413, release: 1.34}
  - {size: {}, states: 270, since: 1.36}
