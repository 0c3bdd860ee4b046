# After a break a watch starts with an older state than before.
system: control-plane
options: {cluster: replica-set-break}
bugs: [any_state_after_a_break]
expected: violated
property: no_more_pods
distinct:
  - {size: {}, states: 64, release: 1.36}
bug:
  effect: a ReplicaSet creates a surplus pod
  refused_by: {replica_set: sees}
