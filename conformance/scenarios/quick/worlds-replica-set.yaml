# A ReplicaSet is scaled at random among pods of others, while its own fail, are released or are deleted.
system: worlds
size: {worlds: 30}
options: {family: replica-set}
expected: holds
refines: [replica_set]
distinct:
  - {size: {worlds: 30}, states: 31, since: 1.34}
