# A DaemonSet may have one pod more. It gets new templates, while pods fail and a node is tainted.
system: scripted
options: {script: surging-walk}
expected: holds
distinct:
  - {size: {}, states: 320, since: 1.34}
