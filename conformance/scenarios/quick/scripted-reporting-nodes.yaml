# Nodes report without Leases. Two fail, of which one recovers while it waits for its taint, and one falls silent.
system: scripted
options: {script: reporting-nodes}
expected: holds
distinct:
  - {size: {}, states: 38, since: 1.34}
