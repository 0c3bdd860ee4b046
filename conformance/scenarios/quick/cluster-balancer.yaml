# A service is deleted at any moment, and its load balancer goes first.
system: control-plane
options: {cluster: load-balancer}
expected: holds
refines: [api, admission, ownership, cloud]
distinct:
  - {size: {}, states: 106, since: 1.34}
