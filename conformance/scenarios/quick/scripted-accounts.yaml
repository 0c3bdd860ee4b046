# Service accounts come and go with their tokens, and roles join and leave an aggregated one.
system: scripted
options: {script: accounts, delays: true, errors: true}
expected: holds
refines: [accounts]
distinct:
  - {size: {}, states: 294, since: 1.34}
