# A pod is bound to the node of a nominated pod that must not run with it.
system: control-plane
options: {cluster: promised-place}
bugs: [nominated_anti_affinity_unseen]
expected: violated
property: promises_are_kept
distinct:
  - {size: {}, states: 73, release: 1.36}
bug:
  effect: a pod is bound beside a nominated pod that must not run with it
