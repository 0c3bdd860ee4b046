# A node is deleted and created again while its pods have all processors and a host port. Another pod wants both.
system: scripted
options: {script: returning-node, delays: true}
expected: holds
refines: [filters, conditional_binding]
distinct:
  - {size: {}, states: 114, since: 1.34}
