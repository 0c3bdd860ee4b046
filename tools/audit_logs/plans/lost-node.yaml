# One of two nodes falls silent, is tainted, and returns after its pod was evicted.
nodes: 2
logged: [nodes, leases, pods]
steps:
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: web}
    spec:
      automountServiceAccountToken: false
      nodeSelector: {kubernetes.io/hostname: node-1}
      tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 10}]
      containers: [{name: web, image: web}]
- wait: 20
- silence: node-1
- wait: 75
- revive-node: {name: node-1}
- wait: 12
