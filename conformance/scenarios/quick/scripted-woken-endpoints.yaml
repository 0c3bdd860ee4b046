# Endpoints and slices are deleted, a pod precedes its node, and a Service without a selector comes and goes.
system: scripted
options: {script: woken-endpoints}
expected: holds
distinct:
  - {size: {}, states: 42, since: 1.34}
