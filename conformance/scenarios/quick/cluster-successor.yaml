# A deletion with a uid leaves the successor alone.
system: control-plane
options: {cluster: created-again}
expected: holds
refines: [api, admission, ownership]
distinct:
  - {size: {}, states: 9, since: 1.34}
