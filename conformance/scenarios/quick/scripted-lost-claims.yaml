# Pending pods lose the claims that controllers have created from templates, and the scheduler reports that.
system: scripted
options: {script: lost-claims}
expected: holds
distinct:
  - {size: {}, states: 40, since: 1.34}
