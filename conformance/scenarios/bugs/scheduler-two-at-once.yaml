# A scheduler has lost its lease and still binds pods, while the next one is leader: both use the same capacity.
system: control-plane
options: {cluster: two-schedulers}
expected: violated
property: nodes_have_room
bug:
  effect: a node is given more pods than it has capacity for
  reference: "k/k#60469, k/k#65257"
  control: {cluster: one-scheduler}
  refused_by: {scheduling: start.no_other_leader}
distinct:
  - {size: {}, states: 359, release: 1.36}
