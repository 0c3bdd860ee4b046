# The new pods of a Deployment never become ready. It is scaled down meanwhile, passes its deadline, and is rolled back.
system: scripted
options: {script: stuck-rollout, delays: true}
expected: holds
refines: [surge]
distinct:
  - {size: {}, states: 493, release: 1.34}
  - {size: {}, states: 570, since: 1.36}
