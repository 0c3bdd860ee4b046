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
hazards:
  claims_are_kept:
    when: [former-leader]
    effect: A former leader that observes a new pod before the new replicas deletes it, and its claim follows.
    see: findings/statefulset-deleted-claim.md
  pods_follow_replicas: &no_sync
    when: [stale-cache]
    effect: >-
      No event of a claim starts a sync. So a pod that a former leader has deleted with its claim is not created again,
      and in 1.36 a StatefulSet waits for its backoff after its watch of claims has lagged.
    see: findings/statefulset-missing-pod.md
  claims_follow_replicas: *no_sync
