# A user edits what controllers derive: both kinds of slices, a certificate, a role, a size and statuses.
system: scripted
options: {script: edited-copies}
expected: holds
distinct:
  - {size: {}, states: 60, since: 1.34}
