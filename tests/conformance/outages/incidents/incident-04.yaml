# RKE2 with kube-vip as a DaemonSet in ARP mode.
release: v1.34.1+rke2r1
node-endpoint: local
zones: {a: {control-plane: 3, workers: 0}}
endpoint: {kind: lease, through: service}
