# Routes are refused or slow, nodes cannot be read or are observed late, and a node returns without its range.
system: scripted
options: {script: refused-routes}
expected: holds
distinct:
  - {size: {}, states: 48, since: 1.34}
