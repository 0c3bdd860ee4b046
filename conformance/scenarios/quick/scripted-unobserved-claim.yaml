# A volume is provisioned for a claim that the controller has not observed yet.
system: scripted
options: {script: unobserved-claim}
refines: [volume_binding]
expected: holds
distinct:
  - {size: {}, states: 15, release: 1.34}
  - {size: {}, states: 15, release: 1.36}
  - {size: {}, states: 15, release: 1.37}
  - {size: {}, states: 15, release: mixed}
