# Claims are deleted while pods use them, and one is created again. A bound volume is deleted, too.
system: scripted
options: {script: reclaiming, delays: true, errors: true}
expected: holds
refines: [volume_binding, claim_protection]
distinct:
  - {size: {}, states: 414, since: 1.34}
