# An object gets a new owner while the garbage collector's DELETE is in flight. It stays, unless that is repeated after a conflict.
system: control-plane
options: {cluster: rescued-object}
expected: holds
refines: [ownership]
distinct:
  - {size: {}, states: 479, since: 1.34}
