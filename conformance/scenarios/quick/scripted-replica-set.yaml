# A ReplicaSet with two pods grows to four, loses one, and shrinks to two.
system: scripted
options: {script: replica-set, delays: true, breaks: true, crashes: true, errors: true}
expected: holds
distinct:
  - {size: {}, states: 563, since: 1.34}
