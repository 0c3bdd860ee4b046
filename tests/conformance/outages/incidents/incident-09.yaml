# Each API server uses its own member, and is announced by anycast while its health check passes.
release: 1.13
zones: {a: {control-plane: 3, workers: 3}}
endpoint: {kind: balancer, check: {path: /healthz}}
