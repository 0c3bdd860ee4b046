# A kind that never changes can be watched again after a restart.
system: control-plane
options: {cluster: idle-watch}
expected: holds
refines: [api, end_to_end, admission, ownership]
distinct:
  - {size: {}, states: 6, release: 1.34}
  - {size: {}, states: 6, release: 1.36}
  - {size: {}, states: 6, release: 1.37}
  - {size: {}, states: 6, release: mixed}
