# Two API servers keep a quota together.
system: control-plane
options: {cluster: quota}
expected: holds
refines: [api, admission, ownership]
distinct:
  - {size: {}, states: 13, since: 1.34}
