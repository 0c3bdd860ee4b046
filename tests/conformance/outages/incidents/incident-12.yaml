# RKE2 with one server and three workers; kube-vip announces the Services.
release: v1.34.1+rke2r1
node-endpoint: local
zones: {a: {control-plane: 1, workers: 3}}
endpoint: single
operators: {kube-vip: {replicas: 3, announces: true}}
