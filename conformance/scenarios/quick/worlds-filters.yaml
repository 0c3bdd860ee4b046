# Pods with random node selectors, tolerations, host ports or anti-affinity come to one or two nodes, which change meanwhile.
system: worlds
size: {worlds: 110}
options: {family: filters}
expected: holds
refines: [filters]
distinct:
  - {size: {worlds: 110}, states: 111, since: 1.34}
