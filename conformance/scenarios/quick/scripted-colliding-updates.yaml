# Each way to change, release or delete a ConfigMap is interrupted by each other.
system: scripted
options: {script: colliding-updates}
expected: holds
distinct:
  - {size: {}, states: 473, since: 1.34}
