# Nodes, other pods and the pending pods themselves change, for one filter after the other. Then a binding fails.
system: scripted
options: {script: unblocked-pods}
expected: holds
refines: [filters]
distinct:
  - {size: {}, states: 111, since: 1.34}
