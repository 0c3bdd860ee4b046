# A pod goes to the fuller node, since its requests as a whole do not count.
system: control-plane
options: {cluster: requests-as-a-whole}
bugs: [pod_level_requests_not_scored]
expected: violated
property: least_used_first
distinct:
  - {size: {}, states: 7, release: 1.36}
bug:
  effect: a pod is bound to the fuller node
