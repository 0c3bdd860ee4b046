# A disruption budget that selects all pods protects none.
system: control-plane
options: {cluster: protected-pod}
bugs: [empty_selector_protects_nothing]
expected: violated
property: evicted_for_a_reason
distinct:
  - {size: {}, states: 11, release: 1.36}
bug:
  effect: a pod is preempted in spite of its PodDisruptionBudget
