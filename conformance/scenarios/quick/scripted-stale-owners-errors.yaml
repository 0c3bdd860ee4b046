# A ReplicaSet that is cached although it is deleted adopts no pod, even if the request for its present state fails.
system: scripted
options: {script: stale-owners, errors: true}
expected: holds
distinct:
  - {size: {}, states: 275, since: 1.34}
