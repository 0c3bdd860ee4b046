# A ReplicaSet is replaced while its watch lags, and a pod appears that only the former one selects. Nobody adopts it.
system: control-plane
options: {cluster: late-orphan}
expected: holds
refines: [ownership]
distinct:
  - {size: {}, states: 122, release: 1.34}
  - {size: {}, states: 117, since: 1.36}
