# Two schedulers bind a pod to two nodes.
system: control-plane
options: {cluster: two-bindings}
bugs: [bound_pods_bound_again]
expected: violated
property: bound_once
distinct:
  - {size: {}, states: 5, release: 1.36}
bug:
  effect: a pod is bound to a second node
  refused_by: {end_to_end: send_binding.not_bound}
