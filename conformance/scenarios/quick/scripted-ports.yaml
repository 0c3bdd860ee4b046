# Pods want the same host port, on all addresses or on one, and with either protocol.
system: scripted
options: {script: ports, breaks: true, errors: true}
expected: holds
refines: [filters]
distinct:
  - {size: {}, states: 181, since: 1.34}
