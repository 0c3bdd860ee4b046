# The response to a binding is lost, and the scheduler reserves the capacity until it has read the pod.
system: control-plane
options: {cluster: unknown-binding}
expected: holds
refines: [api, admission, ownership, scheduling]
distinct:
  - {size: {}, states: 43}
