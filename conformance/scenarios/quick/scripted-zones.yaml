# Most nodes of a small and a large zone fail, two of a third one, and all of a fourth. One recovers, and one is new.
system: scripted
options: {script: zones}
expected: holds
distinct:
  - {size: {}, states: 44, since: 1.34}
