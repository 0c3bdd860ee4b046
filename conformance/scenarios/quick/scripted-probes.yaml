# Pods wait for probes and gates, hang, pass their deadline, get a new image or other work, and are ended in each way.
system: scripted
options: {script: probes}
expected: holds
distinct:
  - {size: {}, states: 90, since: 1.34}
