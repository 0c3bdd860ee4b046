# Pods are spread over two zones, of which one is closed for a while. A node has no zone.
system: scripted
options: {script: spread, delays: true}
expected: holds
refines: [filters]
distinct:
  - {size: {}, states: 54, since: 1.34}
