# The fixed route controller asks for a node that its cache lacks, and keeps the route even if that request fails.
system: scripted
options: {script: unobserved-node, errors: true, fixed: true}
expected: holds
refines: [routes]
distinct:
  - {size: {}, states: 103, since: 1.34}
