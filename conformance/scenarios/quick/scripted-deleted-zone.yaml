# Pods are spread over two zones. When the only node of one is deleted, that zone no longer limits the other.
system: scripted
options: {script: deleted-zone}
expected: holds
distinct:
  - {size: {}, states: 16, since: 1.34}
