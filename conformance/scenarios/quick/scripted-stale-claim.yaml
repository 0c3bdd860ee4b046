# A StatefulSet is scaled down and up again, and stays a pod short without any fault.
system: scripted
options: {script: stale-claim}
expected: holds
distinct:
  - {size: {}, states: 20, release: 1.34}
  - {size: {}, states: 20, release: 1.36}
  - {size: {}, states: 20, release: 1.37}
  - {size: {}, states: 20, release: mixed}
