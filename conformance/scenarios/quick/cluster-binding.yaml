# The response to a binding is lost, and the scheduler reserves the capacity until it has read the pod.
system: control-plane
options: {cluster: unknown-binding, without: unknown_binding_forgotten}
expected: holds
refines: [api, end_to_end, admission, ownership, scheduling]
distinct:
  - {size: {}, states: 43, since: 1.34}
