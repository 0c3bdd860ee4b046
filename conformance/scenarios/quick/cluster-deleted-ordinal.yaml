# A user deletes the pod of a StatefulSet, which gets another.
system: control-plane
options: {cluster: deleted-ordinal}
expected: holds
refines: [stateful_set, kubelets]
distinct:
  - {size: {}, states: 364, release: 1.34}
  - {size: {}, states: 170, since: 1.36}
