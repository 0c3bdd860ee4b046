# A pod is evicted for a taint that was removed before the pod was created.
system: control-plane
options: {cluster: removed-taint}
bugs: [unseen_taints_stay]
expected: violated
property: evicted_for_a_reason
distinct:
  - {size: {}, states: 28, release: 1.36}
bug:
  effect: a pod is evicted for a taint that its node no longer has
