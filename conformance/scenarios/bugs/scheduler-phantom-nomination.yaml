# A pod is deleted together with its victims: its nomination stays.
system: control-plane
options: {cluster: deleted-preemptor}
bugs: [nominated_after_eviction]
expected: violated
property: memory_is_right
distinct:
  - {size: {}, states: 139, release: 1.36}
bug:
  effect: the scheduler keeps the nomination of a deleted pod
