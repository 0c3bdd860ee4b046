# A ReplicaSet grows beyond what its nodes have capacity for, loses a pod, and shrinks.
system: scripted
options: {script: scheduled-replicas, crashes: true, errors: true}
expected: holds
refines: [control_plane, conditional_binding]
distinct:
  - {size: {}, states: 212, since: 1.34}
