# A pod is replaced by one of the same name while it is being bound.
system: control-plane
options: {cluster: namesake}
expected: holds
refines: [scheduling]
distinct:
  - {size: {}, states: 600, since: 1.34}
