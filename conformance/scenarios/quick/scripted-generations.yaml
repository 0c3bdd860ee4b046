# Owners with grandchildren and custom dependents are deleted in each way. Others are replaced unobserved.
system: scripted
options: {script: generations}
expected: holds
distinct:
  - {size: {}, states: 51, since: 1.34}
