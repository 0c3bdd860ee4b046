# A pod is replaced while it is being bound. The failure of that binding leaves its successor assumed.
system: control-plane
options: {cluster: recreated-pod}
expected: holds
refines: [scheduling]
distinct:
  - {size: {}, states: 126, since: 1.34}
