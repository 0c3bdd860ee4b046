# A Deployment rolls out a new image within its surge, and stays available.
replaces: [deployment-controller]
nodes: 1
setup:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: web}
  spec:
    replicas: 2
    strategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web}}
      spec: {containers: [{name: web, image: "web:1"}]}
steps:
- patch:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec: {template: {spec: {containers: [{name: web, image: "web:2"}]}}}
invariants:
  sizes_stay_within_surge: objects("replicasets").map(r, r.spec.replicas).sum() <= 3
  two_pods_serve: >-
    objects("pods").filter(p, p.status.phase == "Running" && !has(p.metadata.deletionTimestamp)).size() >= 2
  rollout_ends:
    eventually: >-
      objects("pods").map(p, p.spec.containers[0].image) == ["web:2", "web:2"]
      && objects("deployments").all(d, d.status.replicas == 2 && d.status.?updatedReplicas.orValue(0) == 2)
