# The kubelets of two nodes renew their Leases, while the node controller observes that late. Then both become unreachable.
system: scripted
options: {script: late-heartbeats, delays: true, crashes: true}
expected: holds
distinct:
  - {size: {}, states: 138, release: 1.34}
  - {size: {}, states: 138, release: 1.36}
  - {size: {}, states: 131, release: 1.37}
  - {size: {}, states: 133, release: mixed}
