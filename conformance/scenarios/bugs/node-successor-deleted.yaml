# A kubelet deletes a pod by name, and hits its successor.
system: control-plane
options: {cluster: replaced-pod}
bugs: [pods_deleted_by_name]
expected: violated
property: successors_stay
distinct:
  - {size: {}, states: 115, release: 1.36}
bug:
  effect: a new pod that has the name of a deleted one is deleted
