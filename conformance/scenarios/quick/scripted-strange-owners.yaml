# Objects have owners of an unknown kind, or of one that the collector does not watch. Their other owner is deleted.
system: scripted
options: {script: strange-owners}
expected: holds
distinct:
  - {size: {}, states: 10, since: 1.34}
