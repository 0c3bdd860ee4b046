# OKD behind HAProxy on one virtual machine.
zones: {a: {control-plane: 3, workers: 3}}
endpoint: {kind: balancer, machines: [services]}
