# The kubelets of two nodes renew their Leases, while the node controller observes that late. Then one falls silent.
system: scripted
options: {script: late-heartbeats, delays: true}
expected: holds
distinct:
  - {size: {}, states: 123}
