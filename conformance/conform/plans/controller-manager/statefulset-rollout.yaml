# A StatefulSet updates its pods one at a time, the last one first, and keeps their claims.
replaces: [statefulset-controller]
nodes: 1
setup:
- apiVersion: apps/v1
  kind: StatefulSet
  metadata: {name: db}
  spec:
    replicas: 2
    updateStrategy: {type: OnDelete}  # a release with another hash of this template must not start early
    selector: {matchLabels: {app: db}}
    template:
      metadata: {labels: {app: db}}
      spec: {containers: [{name: db, image: "db:1"}]}
    volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
steps:
- patch:
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec:
      updateStrategy: {type: RollingUpdate}
      template: {spec: {containers: [{name: db, image: "db:2"}]}}
invariants:
  claims_are_kept: objects("persistentvolumeclaims").filter(c, !has(c.metadata.deletionTimestamp)).size() == 2
  one_pod_serves: objects("pods").exists(p, p.status.phase == "Running" && !has(p.metadata.deletionTimestamp))
  updated_pods_stay: objects("pods").all(p, p.spec.containers[0].image == "db:1" || !has(p.metadata.deletionTimestamp))
  rollout_ends:
    eventually: >-
      objects("pods").map(p, p.spec.containers[0].image) == ["db:2", "db:2"]
      && objects("statefulsets").all(s, s.status.?readyReplicas.orValue(0) == 2)
