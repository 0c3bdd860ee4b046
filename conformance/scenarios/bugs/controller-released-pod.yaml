# A ReplicaSet is scaled down, and deletes a pod that a user has taken away from it.
system: control-plane
options: {cluster: released-pod}
bugs: [released_pods_deleted]
expected: violated
property: released_pods_stay
distinct:
  - {size: {}, states: 53, release: 1.36}
bug:
  effect: a ReplicaSet deletes a pod that a user has taken from it
  refused_by: {ownership: delete_controlled.is_controller}
