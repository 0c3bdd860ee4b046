# A kind that never changes can be watched again after a restart.
system: control-plane
options: {cluster: idle-watch}
expected: holds
refines: [api, end_to_end, admission, ownership]
distinct:
  - {size: {}, states: 6, since: 1.34}
