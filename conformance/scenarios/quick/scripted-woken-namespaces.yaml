# A namespace loses what controllers have put into it, and objects that a quota counts or that own others.
system: scripted
options: {script: woken-namespaces}
expected: holds
distinct:
  - {size: {}, states: 61, since: 1.34}
