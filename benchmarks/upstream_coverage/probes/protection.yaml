defaults:
  replaces: [persistentvolumeclaim-protection-controller, persistentvolume-protection-controller, ephemeral-volume-controller]
  needs: []
  nodes: 1
templates:
  PersistentVolume:
    spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], fc: {wwids: [disk]}}
  PersistentVolumeClaim: &claim
    spec: {storageClassName: manual, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  Pod:
    spec: {nodeName: absent, containers: [{name: db, image: db}], volumes: [{name: data, ephemeral: {volumeClaimTemplate: *claim}}]}
probes:
  finalizers:
    errors: true
    steps:
    - {create: PersistentVolume disk}
    - {patch: PersistentVolume disk, metadata: {finalizers: null}}
    - {delete: PersistentVolume disk}
    - {create: PersistentVolumeClaim data}
    - {patch: PersistentVolumeClaim data, metadata: {finalizers: null}}
    - {delete: PersistentVolumeClaim data, faults: [fail-read list pods]}
    - {create: Pod db, metadata: {finalizers: [example.com/hold]}}
    - {delete: PersistentVolumeClaim db-data}
    - {lose-pod: {name: db}}
  foreign-claim:
    steps:
    - {create: PersistentVolumeClaim db-data}
    - {create: Pod db}
    - {wait: 12}  # No cache may lack the pod.
    - {delete: PersistentVolumeClaim db-data}
  stale-pods:
    steps:
    - {create: PersistentVolumeClaim data}
    - &user {create: Pod db, spec: {volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}, faults: [hold pods 2]}
    - {delete: PersistentVolumeClaim data}
    - {lose-pod: {name: db}, faults: [expire 2]}
    - {<<: *user, faults: []}
    - {lose-pod: {name: db}, faults: [expire]}
    - {create: Pod pending, spec: {nodeName: null}}
    - {delete: PersistentVolumeClaim pending-data}
  brief-objects:
    steps:
    - {create: PersistentVolumeClaim db-data}
    - {create: Pod db}
    - {delete: Pod db}
    - {wait: 6}
    - {create: PersistentVolumeClaim brief-data}
    - {create: Pod brief}
    - {lose-pod: {name: brief}}
    - {create: Pod other}
    - {wait: 6}
