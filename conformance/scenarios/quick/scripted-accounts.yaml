# Service accounts come and go with their tokens, and roles join and leave an aggregated one.
system: scripted
options: {script: accounts, delays: true, errors: true}
expected: holds
refines: [accounts]
distinct:
  - {size: {}, states: 294, release: 1.34}
  - {size: {}, states: 294, release: 1.36}
  - {size: {}, states: 294, release: 1.37}
  - {size: {}, states: 294, release: mixed}
