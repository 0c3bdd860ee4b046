# A pod is deleted while the watch of the scheduler is broken.
system: control-plane
options: {cluster: deleted-pod}
expected: holds
refines: [scheduling]
distinct:
  - {size: {}, states: 32, since: 1.34}
