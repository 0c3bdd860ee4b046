# The kubelets of two nodes renew their Leases, while the node controller observes that late. Then both become unreachable.
system: scripted
options: {script: late-heartbeats, delays: true, crashes: true}
expected: holds
distinct:
  - {size: {}, states: 138, since: 1.34}
  - {size: {}, states: 131, since: 1.37}
