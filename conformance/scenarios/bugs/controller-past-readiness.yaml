# A StatefulSet creates the second pod because its cache has the first one as ready.
system: control-plane
options: {cluster: stateful-set}
bugs: [past_readiness_trusted]
expected: violated
property: in_order
distinct:
  - {size: {}, states: 205, release: 1.36}
bug:
  effect: a StatefulSet creates a pod although the previous one is not ready
