# Most nodes of a small and a large zone fail, two of a third one, and all of a fourth. One recovers, and one is new.
system: scripted
options: {script: zones}
expected: holds
distinct:
  - {size: {}, states: 44, release: 1.34}
  - {size: {}, states: 44, release: 1.36}
  - {size: {}, states: 44, release: 1.37}
  - {size: {}, states: 43, release: mixed}
