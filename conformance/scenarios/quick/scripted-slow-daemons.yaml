# A DaemonSet with minReadySeconds is updated while one of its pods is new. Then a node gets a taint, and one loses a label.
system: scripted
options: {script: slow-daemons}
expected: holds
distinct:
  - {size: {}, states: 69, release: 1.34}
  - {size: {}, states: 69, release: 1.36}
  - {size: {}, states: 69, release: 1.37}
  - {size: {}, states: 69, release: mixed}
