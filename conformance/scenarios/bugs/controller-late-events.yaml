# Events about pods are delayed for more than five minutes, and the ReplicaSet creates them again.
system: control-plane
options: {cluster: late-events}
bugs: [own_writes_awaited_briefly]
expected: violated
property: no_more_pods
distinct:
  - {size: {}, states: 16, release: 1.36}
bug:
  effect: a ReplicaSet creates a surplus pod
  refused_by: {replica_set: expects}
