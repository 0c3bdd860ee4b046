# Pods use secrets that their account does not list, are mirrors that need the API server, or contradict their runtime.
system: scripted
options: {script: pod-guards}
expected: holds
distinct:
  - {size: {}, states: 22, since: 1.34}
