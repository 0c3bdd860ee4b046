# An evicted pod is removed though its containers may still run.
system: control-plane
options: {cluster: evicted-pod}
bugs: [evicted_pods_forgotten]
expected: violated
property: evicted_pods_stay
distinct:
  - {size: {}, states: 9, release: 1.36}
bug:
  effect: an evicted pod is removed although its containers may still run
