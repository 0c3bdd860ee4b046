# Bindings and deletions of a pending pod are interrupted by bindings, deletions, finalizers and the pod's replacement.
system: scripted
options: {script: colliding-bindings}
expected: holds
distinct:
  - {size: {}, states: 245, since: 1.34}
