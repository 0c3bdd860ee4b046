# A user gives an orphan to another controller while a ReplicaSet adopts it.
system: scripted
options: {script: contested-orphan, races: true, delays: true}
expected: holds
distinct:
  - {size: {}, states: 94, since: 1.34}
