# The successor of a crashed leader lists from an API server that lags, and creates a pod that exists.
system: failover
options: {workload: replicaset}
bugs: [any_state_at_the_start]
forbid: [more_pods]
expected: violated
property: more_pods
distinct:
  - {size: {}, states: 33, release: 1.36}
bug:
  effect: a ReplicaSet has more pods than replicas
  refused_by: {control_plane: create.cache_is_fresh}
