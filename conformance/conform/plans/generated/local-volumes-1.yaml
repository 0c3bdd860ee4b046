# Pods wait for claims, which wait for them, and for nodes that reach their volumes.
replaces: [kube-scheduler]
nodes: 1
steps:
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1, labels: {topology.kubernetes.io/zone: a, disk: ssd, cores: '8'}}}
  optional: true
  rest: false
- create:
    apiVersion: storage.k8s.io/v1
    kind: StorageClass
    metadata: {name: local}
    provisioner: kubernetes.io/no-provisioner
    volumeBindingMode: WaitForFirstConsumer
  optional: true
- create:
    apiVersion: v1
    kind: PersistentVolume
    metadata: {name: volume-1}
    spec:
      capacity: {storage: 1Gi}
      hostPath: {path: /data}
      accessModes: [ReadWriteOnce]
      storageClassName: local
      nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: In, values: [ssd]}]}]}}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: PersistentVolume
    metadata: {name: volume-2}
    spec:
      capacity: {storage: 1Gi}
      hostPath: {path: /data}
      accessModes: [ReadWriteOnce]
      storageClassName: local
      nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: In, values: [ssd]}]}]}}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: claim-1}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, storageClassName: local}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: claim-2}
    spec: {accessModes: [ReadWriteOncePod], resources: {requests: {storage: 2Gi}}, storageClassName: local}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-1, labels: {app: web}}
    spec:
      containers: [{name: app, image: app}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: claim-2}}]
      nodeSelector: {kubernetes.io/hostname: node-2}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-2, labels: {app: db}}
    spec:
      containers: [{name: app, image: app}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: claim-2}}]
      nodeSelector: {kubernetes.io/hostname: node-1}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-3, labels: {app: web}}
    spec: {containers: [{name: app, image: app}], volumes: [{name: data, persistentVolumeClaim: {claimName: claim-1}}]}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-4, labels: {app: db}}
    spec:
      containers: [{name: app, image: app}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: claim-3}}]
      nodeSelector: {kubernetes.io/hostname: node-2}
  optional: true
- create:
    apiVersion: v1
    kind: PersistentVolume
    metadata: {name: volume-3}
    spec: {capacity: {storage: 1Gi}, hostPath: {path: /data}, accessModes: [ReadWriteOncePod], storageClassName: local}
  optional: true
- create:
    apiVersion: v1
    kind: PersistentVolume
    metadata: {name: volume-4}
    spec:
      capacity: {storage: 2Gi}
      hostPath: {path: /data}
      accessModes: [ReadWriteOncePod]
      storageClassName: local
      nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: In, values: [ssd]}]}]}}
  optional: true
