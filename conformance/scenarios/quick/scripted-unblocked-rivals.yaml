# Pods wait for capacity that others hold without being bound: nominated ones, and one that waits for its volume.
system: scripted
options: {script: unblocked-rivals, errors: true}
expected: holds
distinct:
  - {size: {}, states: 65, release: 1.34}
  - {size: {}, states: 66, since: 1.36}
