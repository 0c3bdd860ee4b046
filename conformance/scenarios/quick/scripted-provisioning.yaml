# Disks are provisioned immediately or for a pod, in zones that their classes allow. They grow, and their claims are deleted.
system: scripted
options: {script: provisioning}
expected: holds
refines: [volume_binding]
distinct:
  - {size: {}, states: 104, release: 1.34}
  - {size: {}, states: 105, since: 1.36}
