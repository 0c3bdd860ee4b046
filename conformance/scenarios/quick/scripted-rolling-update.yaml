# Three pods get another image during a pause. The limits are percentages: one more may exist, and none be unavailable.
system: scripted
options: {script: rolling-update, delays: true, crashes: true}
expected: holds
refines: [surge]
distinct:
  - {size: {}, states: 726, release: 1.34}
  - {size: {}, states: 744, since: 1.36}
