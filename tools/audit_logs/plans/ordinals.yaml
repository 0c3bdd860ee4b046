# A StatefulSet replaces an evicted pod, a failed one and an outdated one, and gives up an ordinal with its claim.
nodes: 1
logged: [statefulsets, controllerrevisions, pods, persistentvolumeclaims]
setup:
- apiVersion: apps/v1
  kind: StatefulSet
  metadata: {name: db}
  spec:
    replicas: 1
    persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}
    selector: {matchLabels: {app: db}}
    template:
      metadata: {labels: {app: db}}
      spec: {nodeName: node-1, automountServiceAccountToken: false, containers: [{name: db, image: "db:1"}]}
    volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
- apiVersion: v1
  kind: PersistentVolume
  metadata: {name: ordinals}
  spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /data}}
steps:
- wait: 15
- evict: {name: db-0}
- patch:
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: db}
    spec: {template: {spec: {containers: [{name: db, image: "db:2"}]}}}
- patch: {apiVersion: v1, kind: Pod, metadata: {name: db-0}, subresource: status, status: {phase: Failed}}
- wait: 12
- patch: {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {replicas: 0}}
- wait: 12
- patch: {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {replicas: 1}}
