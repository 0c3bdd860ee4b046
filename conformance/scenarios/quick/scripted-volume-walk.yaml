# Volumes and claims of all sorts come, go and return under their names, while watches lag and requests fail.
system: scripted
options: {script: volume-walk}
expected: holds
distinct:
  - {size: {}, states: 451, since: 1.34}
