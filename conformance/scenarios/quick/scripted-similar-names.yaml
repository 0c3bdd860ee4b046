# A removal leaves alone an object whose name starts with that of the removed one.
system: scripted
options: {script: similar-names}
expected: holds
distinct:
  - {size: {}, states: 3, since: 1.34}
