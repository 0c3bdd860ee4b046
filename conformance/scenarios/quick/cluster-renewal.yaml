# A node renews its Lease, which the node controller observes late, and is not declared unreachable.
system: control-plane
options: {cluster: renewed-lease, without: unseen_renewals_missing}
expected: holds
refines: [nodes]
distinct:
  - {size: {}, states: 397, since: 1.34}
