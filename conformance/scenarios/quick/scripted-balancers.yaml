# One Service is deleted while its load balancer is being created. Another gets a node, and then changes its type.
system: scripted
options: {script: balancers, races: true, delays: true, crashes: true, errors: true}
expected: holds
refines: [cloud]
distinct:
  - {size: {}, states: 676, since: 1.34}
