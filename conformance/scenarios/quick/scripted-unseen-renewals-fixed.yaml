# With its fix, the node controller declares no node unreachable because its watch lags and its request for the Lease fails.
system: scripted
options: {script: unseen-renewals, errors: true, fixed: true}
expected: holds
distinct:
  - {size: {}, states: 40, since: 1.34}
