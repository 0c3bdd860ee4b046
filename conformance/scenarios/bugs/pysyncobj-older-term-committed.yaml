# A leader commits an entry of an older term as soon as a majority has it.
system: cluster
node: pysyncobj-0.3.11
size: {members: 2, terms: 2, proposals: 2, capacity: 3, breaks: 1}
expected: violated
property: own_term_committed
distinct:
  - {size: {}, states: 2872}
bug:
  effect: a leader commits an entry of an older term by counting its replicas
  reference: "pysyncobj#169"
  node: pysyncobj-0.3.12
