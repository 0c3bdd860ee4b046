# A StatefulSet is scaled down and up again, and stays a pod short without any fault.
system: scripted
options: {script: stale-claim}
expected: holds
distinct:
  - {size: {}, states: 20, since: 1.34}
