# Pods use volumes that only some nodes reach, that only one pod may use, or that are bound when a pod has a node.
system: scripted
options: {script: storage, delays: true}
expected: holds
refines: [volume_binding]
distinct:
  - {size: {}, states: 178, release: 1.34}
  - {size: {}, states: 188, since: 1.36}
