# A pod is deleted while the response to its binding gets lost.
system: control-plane
options: {cluster: doubtful-binding}
expected: holds
refines: [scheduling]
distinct:
  - {size: {}, states: 144}
