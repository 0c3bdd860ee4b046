# Containers succeed, fail and hang under each restartPolicy, after init containers and sidecars. Then all are deleted.
system: scripted
options: {script: containers}
expected: holds
distinct:
  - {size: {}, states: 247, release: 1.34}
  - {size: {}, states: 247, release: 1.36}
  - {size: {}, states: 247, release: 1.37}
  - {size: {}, states: 247, release: mixed}
