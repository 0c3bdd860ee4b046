# A pod is evicted only for a taint that its node still has.
system: control-plane
options: {cluster: removed-taint, without: unseen_taints_stay}
expected: holds
refines: [api, admission, ownership]
distinct:
  - {size: {}, states: 28, since: 1.34}
