# A namespace says that nothing is left while a finalizer holds a pod.
system: control-plane
options: {cluster: held-namespace}
bugs: [remaining_pods_denied]
expected: violated
property: conditions_are_right
distinct:
  - {size: {}, states: 22, release: 1.36}
bug:
  effect: a namespace that still has a pod is reported as empty
