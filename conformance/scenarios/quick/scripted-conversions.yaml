# Custom objects are written and read in two versions, which a webhook converts. Then their definition is deleted.
system: scripted
options: {script: conversions}
expected: holds
distinct:
  - {size: {}, states: 35, since: 1.34}
