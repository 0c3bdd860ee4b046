# The pods of two Services start, fail, change their labels and are deleted, while watches lag. One slice is a user's.
system: scripted
options: {script: endpoint-walk}
expected: holds
distinct:
  - {size: {}, states: 196, since: 1.34}
