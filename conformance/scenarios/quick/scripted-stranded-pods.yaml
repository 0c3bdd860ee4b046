# Pods are left on a deleted node, on one that is out of service, and on one that the collector has not observed.
system: scripted
options: {script: stranded-pods, delays: true, errors: true}
expected: holds
distinct:
  - {size: {}, states: 101, since: 1.34}
