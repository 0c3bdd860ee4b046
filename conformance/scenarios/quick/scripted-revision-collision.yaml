# The name that a StatefulSet wants for its revision is taken by the revision of another template.
system: scripted
options: {script: revision-collision}
expected: holds
distinct:
  - {size: {}, states: 11, since: 1.34}
