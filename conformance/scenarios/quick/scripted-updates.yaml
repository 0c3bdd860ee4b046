# Each way to change or delete an object meets a change of its labels, or its replacement by another of the same name.
system: scripted
options: {script: updates, races: true}
expected: holds
distinct:
  - {size: {}, states: 518, since: 1.34}
