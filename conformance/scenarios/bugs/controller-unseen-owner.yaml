# The garbage collector deletes an object whose owner it has not observed yet.
system: control-plane
options: {cluster: owner-and-child}
bugs: [unseen_owners_missing]
expected: violated
property: dependents_live
distinct:
  - {size: {}, states: 16, release: 1.36}
bug:
  effect: the garbage collector deletes an object whose owner exists
  refused_by: {ownership: look_up.not_found}
