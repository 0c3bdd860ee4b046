# A DaemonSet selects a node whose taint it does not tolerate, and creates a pod for it.
system: scripted
options: {script: daemon-set}
bugs: [daemons_ignore_taints]
expected: violated
property: one_daemon_per_node
distinct:
  - {size: {}, states: 9, release: 1.36}
bug:
  effect: a DaemonSet creates a pod for a node whose taint it does not tolerate
  refused_by: {daemon_set: create.node_is_suited}
