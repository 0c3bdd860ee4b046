# A Deployment with the strategy Recreate waits for its old pod, which terminates until the test removes it. It then scales.
nodes: 1
logged: [deployments, replicasets, pods]
setup:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: db}
  spec:
    replicas: 1
    strategy: {type: Recreate}
    selector: {matchLabels: {app: db}}
    template:
      metadata: {labels: {app: db}}
      spec: {automountServiceAccountToken: false, containers: [{name: db, image: stays}]}
steps:
- wait: 12
- patch:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: db}
    spec: {template: {spec: {containers: [{name: db, image: db}]}}}
- wait: 12
- lose-pod: {selector: {app: db}}
- patch: {apiVersion: apps/v1, kind: Deployment, metadata: {name: db}, spec: {replicas: 2}}
- lose-pod: {selector: {app: db}}
- patch: {apiVersion: apps/v1, kind: Deployment, metadata: {name: db}, spec: {replicas: 1}}
