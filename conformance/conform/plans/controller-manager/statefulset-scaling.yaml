# A StatefulSet with `whenScaled: Delete` deletes the claim of the pod that a user scales away, and no other.
replaces: [statefulset-controller]
nodes: 1
setup:
- apiVersion: apps/v1
  kind: StatefulSet
  metadata: {name: db}
  spec:
    replicas: 0
    persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}
    selector: {matchLabels: {app: db}}
    template:
      metadata: {labels: {app: db}}
      spec: {containers: [{name: db, image: db}]}
    volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
steps:
- patch: {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {replicas: 1}}
- patch: {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {replicas: 0}}
invariants:
  claims_are_kept: >-
    objects("statefulsets").all(s, s.spec.replicas == 0)
    || objects("persistentvolumeclaims").all(c, !has(c.metadata.deletionTimestamp))
  pods_follow_replicas:
    eventually: objects("statefulsets").all(s, objects("pods").size() == s.spec.replicas)
  claims_follow_replicas:
    eventually: objects("statefulsets").all(s, objects("persistentvolumeclaims").size() == s.spec.replicas)
