# A user deletes the pod of a ReplicaSet. The event does not queue the ReplicaSet, so the pod is never replaced.
system: control-plane
options: {cluster: rejected-pod}
bugs: [pod_events_ignored]
expected: violated
property: replica_set.replicas_are_kept
refines: [replica_set]
distinct:
  - {size: {}, states: 191, release: 1.36}
bug:
  effect: a ReplicaSet can lack a pod forever
  refused_by: {replica_set: queued}
