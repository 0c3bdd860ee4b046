# Policies deny bindings, evictions and deletions, or fail. Budgets forbid evictions, and dry runs try each kind of write.
system: scripted
options: {script: policies}
expected: holds
distinct:
  - {size: {}, states: 13}
