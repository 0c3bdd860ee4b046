# RKE: nodes have local proxies, the kubeconfig names the first node.
zones: {a: {control-plane: 3, workers: 3}}
endpoint: single
node-endpoint: local
