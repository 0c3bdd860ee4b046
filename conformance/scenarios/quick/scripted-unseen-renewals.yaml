# One of two kubelets renews its Lease, while the watch of the node controller lags beyond the grace period.
system: scripted
options: {script: unseen-renewals}
expected: holds
distinct:
  - {size: {}, states: 21, since: 1.34}
  - {size: {}, states: 17, since: 1.37}
