# A StatefulSet grows and shrinks while a pod is not ready. The claims of surplus pods are to be deleted.
system: scripted
options: {script: stateful-set, delays: true, crashes: true}
expected: holds
refines: [stateful_set]
distinct:
  - {size: {}, states: 723, release: 1.34}
  - {size: {}, states: 729, since: 1.36}
