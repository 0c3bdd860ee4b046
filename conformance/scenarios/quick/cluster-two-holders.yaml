# Of two candidates that replace a Lease, none overwrites an update that it has not read.
system: control-plane
options: {cluster: two-holders}
expected: holds
refines: [api]
distinct:
  - {size: {}, states: 4, since: 1.34}
