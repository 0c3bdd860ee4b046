# A ReplicaSet replaces a lost pod with exactly one, and scales down to zero.
replaces: [replicaset-controller]
nodes: 1
setup:
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata: {name: web}
  spec:
    replicas: 1
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web}}
      spec: {containers: [{name: web, image: web}]}
steps:
- lose-pod: {selector: {app: web}}
- patch: {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: web}, spec: {replicas: 0}}
invariants:
  at_most_one_pod: objects("pods").filter(p, !has(p.metadata.deletionTimestamp)).size() <= 1
  has_its_replicas:
    eventually: >-
      objects("replicasets").all(r, objects("pods").size() == r.spec.replicas
      && r.status.?readyReplicas.orValue(0) == r.spec.replicas)
