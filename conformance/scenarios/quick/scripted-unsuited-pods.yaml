# Pods come to a node whose CPUs or host port are taken, which they do not select or tolerate, and which has enough pods.
system: scripted
options: {script: unsuited-pods}
expected: holds
distinct:
  - {size: {}, states: 56, since: 1.34}
