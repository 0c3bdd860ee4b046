# A Deployment loses its ReplicaSet, and passes its deadline. Its last old pod is removed, which no status tells.
system: scripted
options: {script: woken-rollouts}
expected: holds
refines: [surge, rolling_update]
distinct:
  - {size: {}, states: 85, release: 1.34}
  - {size: {}, states: 109, since: 1.36}
