# Cilium is given the address of the first control-plane node.
zones: {a: {control-plane: 3, workers: 3}}
endpoint: balancer
clients: {cilium: cp-1}
