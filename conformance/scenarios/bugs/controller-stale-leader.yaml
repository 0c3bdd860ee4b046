# A new leader starts with a stale cache, and creates a pod again.
system: control-plane
options: {cluster: replica-set-crash}
bugs: [any_state_at_the_start]
expected: violated
property: no_more_pods
distinct:
  - {size: {}, states: 32, release: 1.36}
bug:
  effect: a second pod is created
  refused_by: {replica_set: sees}
