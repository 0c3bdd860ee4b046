# kube-vip announces the address by BGP from every control-plane node that is alive.
release: 1.32
zones: {a: {control-plane: 3, workers: 3}}
endpoint: {kind: balancer, check: {path: ping, every: 10s, failures: 3}}
