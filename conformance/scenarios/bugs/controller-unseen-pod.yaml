# The deletion of a PVC is observed before the pod that uses it, and the PVC is released.
system: scripted
options: {script: reclaiming, delays: true}
bugs: [unseen_pods_missing]
expected: violated
property: claims_in_use_stay
distinct:
  - {size: {}, states: 39, release: 1.36}
bug:
  effect: a PVC is removed while a pod on a node uses it
  refused_by: {claim_protection: release.no_listed_pod}
