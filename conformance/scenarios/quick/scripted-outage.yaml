# One node becomes unreachable, and loses its pod. Then both others do, for longer than a pod tolerates.
system: scripted
options: {script: outage}
expected: holds
distinct:
  - {size: {}, states: 131, release: 1.34}
  - {size: {}, states: 131, release: 1.36}
  - {size: {}, states: 131, release: 1.37}
  - {size: {}, states: 131, release: mixed}
