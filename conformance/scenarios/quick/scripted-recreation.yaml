# A Deployment with the strategy Recreate gets another image. Its old pods take time to end. Then it shrinks, and is rolled back.
system: scripted
options: {script: recreation, delays: true}
expected: holds
refines: [surge, rolling_update]
distinct:
  - {size: {}, states: 486, release: 1.34}
  - {size: {}, states: 514, since: 1.36}
