# The pods of a ReplicaSet come, go, return under their names and change their owners, while watches lag and break.
system: scripted
options: {script: informer-walk}
expected: holds
distinct:
  - {size: {}, states: 275, release: 1.34}
  - {size: {}, states: 270, since: 1.36}
