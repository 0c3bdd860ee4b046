# A deletion with a uid leaves the successor alone.
system: control-plane
options: {cluster: created-again}
expected: holds
refines: [api, admission, ownership]
distinct:
  - {size: {}, states: 9, release: 1.34}
  - {size: {}, states: 9, release: 1.36}
  - {size: {}, states: 9, release: 1.37}
  - {size: {}, states: 9, release: mixed}
