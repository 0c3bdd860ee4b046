# The route of a new node is deleted by a controller that has not observed the node yet.
system: control-plane
options: {cluster: two-route-controllers}
bugs: [unseen_nodes_without_routes]
expected: violated
property: routes_stay
distinct:
  - {size: {}, states: 117, release: 1.36}
bug:
  effect: the route of an existing node is deleted
