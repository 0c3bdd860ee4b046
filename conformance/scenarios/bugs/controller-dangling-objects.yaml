# An owner is deleted while no garbage collector runs: what belongs to it stays forever.
system: control-plane
options: {cluster: late-collector}
bugs: [deletions_of_owners_only]
expected: violated
property: dependents_go
distinct:
  - {size: {}, states: 19, release: 1.36}
bug:
  effect: the dependents of a deleted owner are left behind
  refused_by: {ownership: queued}
