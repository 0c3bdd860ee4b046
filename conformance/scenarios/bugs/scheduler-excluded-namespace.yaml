# A pod runs with one of a namespace that its affinity excludes.
system: control-plane
options: {cluster: excluded-namespace}
bugs: [excluded_namespaces_match]
expected: violated
property: affinity_is_kept
distinct:
  - {size: {}, states: 7, release: 1.36}
bug:
  effect: a pod is bound beside a pod of a namespace that its affinity excludes
