# The binder keeps the volume of a claim that it has not observed, even if its request for that claim fails.
system: scripted
options: {script: unobserved-claim, errors: true}
expected: holds
refines: [volume_binding]
distinct:
  - {size: {}, states: 40, since: 1.34}
