# A pod is bound and deleted while the watch is broken: the scheduler looks for it in the queue only.
system: control-plane
options: {cluster: deleted-pod}
bugs: [last_known_state_trusted]
expected: violated
property: memory_is_right
distinct:
  - {size: {}, states: 26, release: 1.36}
bug:
  effect: the scheduler keeps capacity reserved for a deleted pod
