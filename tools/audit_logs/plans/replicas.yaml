# A ReplicaSet replaces a lost pod, and scales down.
nodes: 1
logged: [replicasets, pods]
setup:
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata: {name: web}
  spec:
    replicas: 2
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web}}
      spec: {automountServiceAccountToken: false, containers: [{name: web, image: web}]}
steps:
- lose-pod: {selector: {app: web}}
- wait: 12
- patch: {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: web}, spec: {replicas: 1}}
