# A pod waits for its spread. A peer starts to terminate and no longer counts, but the scheduler does not try the pod again.
system: control-plane
options: {cluster: terminating-peer}
bugs: [changes_overlooked]
expected: violated
property: pods_that_fit_run
distinct:
  - {size: {}, states: 19, release: 1.36}
bug:
  effect: a pod that fits on a node is left pending
