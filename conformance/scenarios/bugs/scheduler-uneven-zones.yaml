# A spread constraint that selects all pods counts none.
system: control-plane
options: {cluster: uneven-zones}
bugs: [empty_selector_spreads_nothing]
expected: violated
property: spread_evenly
distinct:
  - {size: {}, states: 7, release: 1.36}
bug:
  effect: a pod is bound in a zone that already has too many
