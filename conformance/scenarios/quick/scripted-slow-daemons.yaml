# A DaemonSet with minReadySeconds is updated while one of its pods is new. Then a node gets a taint, and one loses a label.
system: scripted
options: {script: slow-daemons}
expected: holds
refines: [daemon_set]
distinct:
  - {size: {}, states: 69, since: 1.34}
