# Objects are created, changed and replaced, and new ones name the uid of another, as a restored manifest does.
system: scripted
options: {script: successors}
expected: holds
distinct:
  - {size: {}, states: 43, since: 1.34}
