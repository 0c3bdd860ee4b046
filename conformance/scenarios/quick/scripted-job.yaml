# A Job needs three successes, two at a time. One pod fails, and one is removed as soon as it has succeeded.
system: scripted
options: {script: job, delays: true, crashes: true, errors: true}
expected: holds
refines: [job]
distinct:
  - {size: {}, states: 570, since: 1.34}
  - {size: {}, states: 569, since: 1.36}
