# Containers succeed, fail and hang under each restartPolicy, after init containers and sidecars, with probes and gates.
system: scripted
options: {script: containers}
expected: holds
distinct:
  - {size: {}, states: 247}
