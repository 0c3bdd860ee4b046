# A volume is provisioned for a claim while the controller's cache still has an earlier claim of that name.
system: scripted
options: {script: unobserved-namesake}
expected: holds
refines: [volume_binding]
distinct:
  - {size: {}, states: 16, since: 1.34}
