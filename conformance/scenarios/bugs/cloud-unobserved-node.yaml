# The route controller deletes a route that another leader has created, since its cache lacks the node.
system: scripted
options: {script: unobserved-node}
forbid: [routes_stay]
expected: violated
property: routes_stay
distinct:
  - {size: {}, states: 13, release: 1.36}
bug:
  effect: the route of an existing node is deleted
  reference: "k/k#60646"
  control: {fixed: true}
  refused_by: {routes: delete_route.node_is_observed}
