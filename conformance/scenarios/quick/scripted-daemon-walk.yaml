# A DaemonSet may have two of four pods unavailable. It gets new templates, while pods fail and a node is tainted.
system: scripted
options: {script: daemon-walk}
expected: holds
distinct:
  - {size: {}, states: 298, since: 1.34}
