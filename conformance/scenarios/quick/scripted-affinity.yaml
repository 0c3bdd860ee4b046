# Pods must and must not share a node or a zone with others, also with those of other namespaces.
system: scripted
options: {script: affinity, delays: true}
expected: holds
refines: [filters]
distinct:
  - {size: {}, states: 85, since: 1.34}
