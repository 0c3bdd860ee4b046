# A pod is bound, and its node is deleted.
nodes: 1
logged: [nodes, pods]
steps:
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: web}
    spec: {automountServiceAccountToken: false, containers: [{name: web, image: web}]}
- wait: 8
- silence: node-1
- request: {method: DELETE, path: /api/v1/nodes/node-1}
