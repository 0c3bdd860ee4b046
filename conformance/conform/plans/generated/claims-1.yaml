# Claims are bound to volumes that fit them, and both are protected while they are in use.
replaces: [persistentvolume-binder-controller, persistentvolume-protection-controller, persistentvolumeclaim-protection-controller]
nodes: 1
steps:
- create:
    apiVersion: v1
    kind: PersistentVolume
    metadata: {name: volume-1, labels: {app: web}}
    spec: {capacity: {storage: 2Gi}, hostPath: {path: /data}, accessModes: [ReadWriteOnce, ReadWriteMany], storageClassName: ''}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: PersistentVolume
    metadata: {name: volume-2}
    spec: {capacity: {storage: 2Gi}, hostPath: {path: /data}, accessModes: [ReadWriteOnce, ReadWriteMany], storageClassName: ''}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: PersistentVolume
    metadata: {name: volume-3, labels: {app: web}}
    spec: {capacity: {storage: 2Gi}, hostPath: {path: /data}, accessModes: [ReadWriteOnce, ReadWriteMany], storageClassName: ''}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: PersistentVolume
    metadata: {name: volume-4}
    spec:
      capacity: {storage: 1Gi}
      hostPath: {path: /data}
      accessModes: [ReadWriteOnce, ReadWriteMany]
      storageClassName: ''
      claimRef: {namespace: default, name: claim-1}
  optional: true
- create:
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: claim-1}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}, storageClassName: fast}
  optional: true
- create:
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: claim-2}
    spec: {accessModes: [ReadOnlyMany], resources: {requests: {storage: 1Gi}}, storageClassName: ''}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: claim-3}
    spec: {accessModes: [ReadOnlyMany], resources: {requests: {storage: 1Gi}}, storageClassName: ''}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-1, labels: {app: web}}
    spec: {containers: [{name: app, image: app}], volumes: [{name: data, persistentVolumeClaim: {claimName: claim-1}}]}
  optional: true
- create:
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: claim-4}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1500Mi}}, storageClassName: ''}
  optional: true
- delete: {apiVersion: v1, kind: Pod, metadata: {name: pod-1}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-1, labels: {app: web}}
    spec: {containers: [{name: app, image: app}], volumes: [{name: data, persistentVolumeClaim: {claimName: claim-1}}]}
  optional: true
- create:
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: claim-5}
    spec:
      accessModes: [ReadWriteMany]
      resources: {requests: {storage: 1Gi}}
      storageClassName: ''
      selector: {matchLabels: {app: db}}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: claim-6}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}, storageClassName: fast}
  optional: true
- create:
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: claim-7}
    spec: {accessModes: [ReadWriteMany], resources: {requests: {storage: 1Gi}}, storageClassName: ''}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: claim-8}
    spec:
      accessModes: [ReadOnlyMany]
      resources: {requests: {storage: 1Gi}}
      storageClassName: ''
      selector: {matchLabels: {app: db}}
  optional: true
- create:
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: claim-9}
    spec:
      accessModes: [ReadWriteMany]
      resources: {requests: {storage: 2Gi}}
      storageClassName: ''
      selector: {matchLabels: {app: web}}
  optional: true
