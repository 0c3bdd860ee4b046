# A volume is observed before its claim, and is released.
system: scripted
options: {script: unobserved-claim}
bugs: [unseen_claims_missing]
expected: violated
property: data_is_retained
distinct:
  - {size: {}, states: 6, release: 1.36}
bug:
  effect: the volume of an existing claim is released
  refused_by: {volume_binding: release.claim_is_gone}
