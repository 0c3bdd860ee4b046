# A DaemonSet observes a ControllerRevision late, and gives the next one the same number.
system: scripted
options: {script: daemon-surge, lags: true}
expected: holds
distinct:
  - {size: {}, states: 221, since: 1.34}
  - {size: {}, states: 222, since: 1.36}
