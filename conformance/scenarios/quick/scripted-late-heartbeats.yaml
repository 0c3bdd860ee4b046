# The kubelets of two nodes renew their Leases, while the node controller observes that late. Then both become unreachable.
system: scripted
options: {script: late-heartbeats, delays: true, crashes: true}
expected: holds
distinct:
  - {size: {}, states: 133}
