# The name that a StatefulSet wants for its revision is taken by the revision of another template.
system: scripted
options: {script: revision-collision}
expected: holds
distinct:
  - {size: {}, states: 11, release: 1.34}
  - {size: {}, states: 11, release: 1.36}
  - {size: {}, states: 11, release: 1.37}
  - {size: {}, states: 11, release: mixed}
