# Three masters with a moving address. API servers list all members; each member's certificate lacks the others' names.
release: 1.13
zones: {a: {control-plane: 3, workers: 3}}
flags: {kube-apiserver: {etcd-servers: "https://cp-1:2379,https://cp-2:2379,https://cp-3:2379"}}
endpoint: {kind: vip, vrrp: {machine: 4s}, check: {path: /readyz, every: 2s, failures: 2}}
