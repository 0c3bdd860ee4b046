# Containers succeed, fail and hang under each restartPolicy, after init containers and sidecars. Then all are deleted.
system: scripted
options: {script: containers}
expected: holds
distinct:
  - {size: {}, states: 247, since: 1.34}
