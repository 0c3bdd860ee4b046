# A DaemonSet runs on three of five nodes. One is closed, an update gets stuck, and one node no longer suits it.
system: scripted
options: {script: daemon-set, delays: true, crashes: true}
expected: holds
distinct:
  - {size: {}, states: 193, since: 1.34}
