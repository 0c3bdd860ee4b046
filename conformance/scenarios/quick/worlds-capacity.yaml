# Pods with random requests, sidecars, init containers and overhead fill nodes of which one or two resources are scarce.
system: worlds
size: {worlds: 50}
options: {family: capacity}
expected: holds
refines: [conditional_binding]
distinct:
  - {size: {worlds: 50}, states: 51, since: 1.34}
