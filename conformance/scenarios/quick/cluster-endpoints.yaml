# A pod becomes ready again faster than its endpoints are observed: they become right all the same.
system: control-plane
options: {cluster: endpoints}
expected: holds
refines: [api, admission, ownership]
distinct:
  - {size: {}, states: 219, since: 1.34}
