# Pods with random grace periods are deleted on two nodes, and are created again under their names.
system: worlds
size: {worlds: 20}
options: {family: kubelets}
expected: holds
distinct:
  - {size: {worlds: 20}, states: 21, since: 1.34}
