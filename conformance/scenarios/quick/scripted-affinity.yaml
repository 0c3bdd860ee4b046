# Pods must and must not share a node or a zone with others, also with those of other namespaces.
system: scripted
options: {script: affinity, delays: true}
expected: holds
refines: [filters]
distinct:
  - {size: {}, states: 85, release: 1.34}
  - {size: {}, states: 85, release: 1.36}
  - {size: {}, states: 85, release: 1.37}
  - {size: {}, states: 85, release: mixed}
