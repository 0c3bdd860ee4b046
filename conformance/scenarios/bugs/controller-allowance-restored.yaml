# The disruption controller has not observed the deletion of an evicted pod, and allows one eviction too many.
system: scripted
options: {script: budget, delays: true}
bugs: [evicted_pods_healthy]
expected: violated
property: budgets_are_kept
distinct:
  - {size: {}, states: 64, release: 1.36}
bug:
  effect: a pod is evicted beyond its PodDisruptionBudget
  refused_by: {disruption: allow.is_healthy}
