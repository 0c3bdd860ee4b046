# Nodes, other pods and the pending pods themselves change, for one filter after the other. Then a binding fails.
system: scripted
options: {script: unblocked-pods}
expected: holds
distinct:
  - {size: {}, states: 111}
