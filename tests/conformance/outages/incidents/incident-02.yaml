# RKE2 with keepalived. A failing script only lowers the priority; the reporter saw the first server hold the address regardless.
release: v1.34.1+rke2r1
node-endpoint: local
zones: {a: {control-plane: 3, workers: 3}}
endpoint: {kind: vip, vrrp: {machine: 4s}}
