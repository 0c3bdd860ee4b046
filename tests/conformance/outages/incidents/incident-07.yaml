# Talos on two nodes, with its shared address.
release: "1.30"
zones: {a: {control-plane: 2, workers: 0}}
endpoint: {kind: etcd-session}
node-endpoint: local
