# A DaemonSet is synced again before its controller has observed the pod that it has created.
system: control-plane
options: {cluster: daemon-set}
bugs: [own_writes_not_awaited]
expected: violated
property: one_daemon
distinct:
  - {size: {}, states: 28, release: 1.36}
bug:
  effect: a DaemonSet creates a second pod for one node
