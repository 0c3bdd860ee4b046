# Two control-plane nodes with kube-vip as a static pod.
release: "1.30"
zones: {a: {control-plane: 2, workers: 2}}
endpoint: {kind: lease, through: local, election: {lease-duration: 5s, renew-deadline: 3s, retry-period: 1s}}
