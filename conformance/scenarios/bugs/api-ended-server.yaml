# The endpoints of the API servers keep one that has exited.
system: control-plane
options: {cluster: ended-server}
bugs: [ended_servers_keep_their_address]
expected: violated
property: living_servers
distinct:
  - {size: {}, states: 4, release: 1.36}
bug:
  effect: the Service kubernetes keeps the address of an API server that has exited
