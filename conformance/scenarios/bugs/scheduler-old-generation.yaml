# A node comes back under its name, and the scheduler takes it for the old one.
system: control-plane
options: {cluster: returned-node}
bugs: [generations_restart]
expected: violated
property: memory_is_right
distinct:
  - {size: {}, states: 67, release: 1.36}
bug:
  effect: the scheduler takes a new node for the old one of that name
