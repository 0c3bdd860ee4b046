# A deletion in the background drops the finalizers orphan and foregroundDeletion, and no others.
system: control-plane
options: {cluster: deletion-policies}
expected: holds
refines: [api, end_to_end]
distinct:
  - {size: {}, states: 111, release: 1.34}
  - {size: {}, states: 111, release: 1.36}
  - {size: {}, states: 111, release: 1.37}
  - {size: {}, states: 111, release: mixed}
