# One node becomes unreachable, and loses its pod. Then both others do, for longer than a pod tolerates.
system: scripted
options: {script: outage}
expected: holds
distinct:
  - {size: {}, states: 131, since: 1.34}
