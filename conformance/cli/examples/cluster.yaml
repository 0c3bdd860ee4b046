# A control plane for `kubeproof failover`. Zone a has two of the three members of etcd.
zones:
  a: {control-plane: 2, workers: 3}
  b: {control-plane: 1, workers: 3}
etcd: stacked  # or {external: {a: 1, b: 1, c: 1}}
endpoint:
  kind: balancer  # or vip, local, dns, single
  check: {path: /readyz, every: 5s, failures: 2}
  closes-connections: false
flags:
  kube-controller-manager: {node-monitor-grace-period: 40s}
workloads: [chart.yaml]
failures: [silent_machine, node_loss, zone_loss]  # without this key: all kinds
require: {api-writes: 30s, leader: 45s, pods-replaced: 8m}
