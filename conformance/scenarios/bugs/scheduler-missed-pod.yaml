# A pod is deleted while the watch is broken, and its capacity stays reserved.
system: control-plane
options: {cluster: deleted-pod}
bugs: [missed_pod_deletions]
expected: violated
property: memory_is_right
distinct:
  - {size: {}, states: 29, release: 1.36}
bug:
  effect: the scheduler keeps capacity reserved for a deleted pod
