# Jobs of each mode are narrowed and suspended, while their pods succeed, fail and are deleted, and requests fail.
system: scripted
options: {script: job-walk}
expected: holds
distinct:
  - {size: {}, states: 473, since: 1.34}
