# A pod is not ready and ready again, faster than the controller observes its own endpoints: they stay wrong.
system: control-plane
options: {cluster: endpoints}
bugs: [own_writes_not_awaited]
expected: violated
property: endpoints_converge
distinct:
  - {size: {}, states: 239, release: 1.36}
bug:
  effect: a Service is left with wrong endpoints
