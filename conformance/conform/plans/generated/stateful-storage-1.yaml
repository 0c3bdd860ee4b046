# A StatefulSet creates, keeps and deletes the claims of its pods by its policy.
replaces: [statefulset-controller]
nodes: 1
steps:
- create:
    apiVersion: v1
    kind: PersistentVolume
    metadata: {name: volume-1}
    spec: {capacity: {storage: 1Gi}, hostPath: {path: /data}, accessModes: [ReadWriteOnce]}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: PersistentVolume
    metadata: {name: volume-2}
    spec: {capacity: {storage: 1Gi}, hostPath: {path: /data}, accessModes: [ReadWriteOnce]}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: PersistentVolume
    metadata: {name: volume-3}
    spec: {capacity: {storage: 2Gi}, hostPath: {path: /data}, accessModes: [ReadWriteOnce]}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: PersistentVolume
    metadata: {name: volume-4}
    spec: {capacity: {storage: 1Gi}, hostPath: {path: /data}, accessModes: [ReadWriteOnce]}
  optional: true
- create:
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: app, image: stays}], terminationGracePeriodSeconds: 100000}
      volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
      replicas: 1
      persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete, whenScaled: Delete}
  optional: true
- delete: {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: web}, propagationPolicy: Foreground}
  optional: true
- patch: {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: web}, spec: {replicas: 3}}
  optional: true
- patch: {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: web}, spec: {replicas: 1}}
  optional: true
- lose-pod: {name: web-0}
  optional: true
- create:
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: app, image: stays}], terminationGracePeriodSeconds: 100000}
      podManagementPolicy: Parallel
      volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
      replicas: 1
      persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete, whenScaled: Delete}
  optional: true
- patch: {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: web}, spec: {replicas: 3}}
  optional: true
- patch: {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: web}, spec: {replicas: 2}}
  optional: true
