# A service is deleted while no controller runs, and its load balancer stays.
system: control-plane
options: {cluster: load-balancer}
bugs: [balancers_without_finalizer]
expected: violated
property: balancers_go
distinct:
  - {size: {}, states: 90, release: 1.36}
bug:
  effect: the load balancer of a deleted Service is left behind
  refused_by: {cloud: request_balancer.has_finalizer}
