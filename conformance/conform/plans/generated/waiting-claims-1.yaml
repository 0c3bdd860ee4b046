# Some pods of a StatefulSet wait for claims that no volume fits, while the others run.
replaces: [kube-scheduler]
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
    kind: PersistentVolumeClaim
    metadata: {name: data-web-1}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 5Gi}}}
  optional: true
- create:
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: app, image: app, resources: {requests: {cpu: 100m}}}]}
      podManagementPolicy: Parallel
      volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
      replicas: 2
  optional: true
- patch: {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: web}, spec: {replicas: 4}}
  optional: true
- patch: {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: web}, spec: {replicas: 0}}
  optional: true
