# A StatefulSet with `whenScaled: Delete` gets its pod back if it is scaled down, and up again while the pod terminates.
replaces: [statefulset-controller]
nodes: 1
images: [db=stays]  # the deleted pod terminates until the last step
setup:
- apiVersion: apps/v1
  kind: StatefulSet
  metadata: {name: db}
  spec:
    replicas: 1
    updateStrategy: {type: OnDelete}  # another release may compute another hash of the template
    persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}
    selector: {matchLabels: {app: db}}
    template:
      metadata: {labels: {app: db}}
      spec: {containers: [{name: db, image: db}]}
    volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
steps:
- patch: {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {replicas: 0}}
- patch: {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {replicas: 1}}
- lose-pod: {name: db-0}
invariants:
  has_its_pod:
    eventually: objects("statefulsets").all(s, objects("pods").size() >= s.spec.replicas)
