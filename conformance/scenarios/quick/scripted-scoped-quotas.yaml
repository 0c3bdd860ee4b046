# For each scope and operator, a quota allows no object, and objects come that are in its scope in one way each.
system: scripted
options: {script: scoped-quotas}
expected: holds
distinct:
  - {size: {}, states: 18, since: 1.34}
