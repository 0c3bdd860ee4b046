# A watch from a version that is forgotten ends with an error, and misses nothing otherwise.
system: control-plane
options: {cluster: short-history}
expected: holds
refines: [api, admission, ownership]
distinct:
  - {size: {}, states: 34, since: 1.34}
