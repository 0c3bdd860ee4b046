# A pod is deleted while the response to its binding gets lost.
system: control-plane
options: {cluster: doubtful-binding, without: unknown_binding_forgotten}
expected: holds
refines: [scheduling]
distinct:
  - {size: {}, states: 144, since: 1.34}
