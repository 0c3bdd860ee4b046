# As released: the last nodes become unreachable together. One is tainted nevertheless, and loses its pod.
system: scripted
options: {script: outage}
forbid: [outage_evicts_nobody]
expected: violated
property: outage_evicts_nobody
bug:
  effect: a pod is evicted in an outage of all nodes
  reference: "k/k#111385"
  control: {fixed: true}
  refused_by: {taint_eviction: pause.no_taint_in_flight}
distinct:
  - {size: {}, states: 130, release: 1.36}
