# A StatefulSet grows while a pod is not ready, and shrinks again. The claims of surplus pods are to be deleted.
system: scripted
options: {script: stateful-set, delays: true, crashes: true}
expected: holds
distinct:
  - {size: {}, states: 574}
