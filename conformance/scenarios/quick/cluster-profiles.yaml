# Two profiles of a scheduler count the pods of each other.
system: control-plane
options: {cluster: two-profiles}
expected: holds
refines: [scheduling]
distinct:
  - {size: {}, states: 13, since: 1.34}
