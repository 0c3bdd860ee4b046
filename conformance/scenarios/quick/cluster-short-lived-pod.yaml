# A list misses a pod that was created and deleted. As in a release, that does not queue its ReplicaSet, which the proof assumes.
system: control-plane
options: {cluster: short-lived-pod}
expected: violated
property: refinement
refines: [replica_set]
distinct:
  - {size: {}, states: 413, release: 1.34}
  - {size: {}, states: 270, release: 1.36}
  - {size: {}, states: 270, release: 1.37}
  - {size: {}, states: 568, release: mixed}
