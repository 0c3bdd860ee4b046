# A deletion in the background drops the finalizers orphan and foregroundDeletion, and no others.
system: control-plane
options: {cluster: deletion-policies}
expected: holds
refines: [api, end_to_end]
distinct:
  - {size: {}, states: 111, since: 1.34}
