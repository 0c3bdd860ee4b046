# A pod waits for the end of another one, which is overlooked: the scheduler does not try it again.
system: control-plane
options: {cluster: departed-neighbour}
bugs: [changes_overlooked]
expected: violated
property: pods_that_fit_run
distinct:
  - {size: {}, states: 23, release: 1.36}
bug:
  effect: a pod that fits on a node is left pending
