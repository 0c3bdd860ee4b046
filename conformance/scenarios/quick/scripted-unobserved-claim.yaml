# A volume is provisioned for a claim that the controller has not observed yet.
system: scripted
options: {script: unobserved-claim}
refines: [volume_binding]
expected: holds
distinct:
  - {size: {}, states: 15, since: 1.34}
