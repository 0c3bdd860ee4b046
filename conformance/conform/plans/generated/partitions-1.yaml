# Below its partition, a StatefulSet restores pods with the fields of the old template. A quota then refuses its dependents.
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
    spec: {capacity: {storage: 2Gi}, hostPath: {path: /data}, accessModes: [ReadWriteOnce]}
  optional: true
- create:
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web, track: first}, annotations: {example.com/first: a}}
        spec: {containers: [{name: app, image: app, args: [first]}], enableServiceLinks: false}
      volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
      replicas: 2
      updateStrategy: {rollingUpdate: {partition: 1}}
  optional: true
- patch:
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: web}
    spec:
      template:
        metadata: {labels: {track: null, version: v2}, annotations: {example.com/first: null, example.com/second: b}}
        spec:
          containers: [{name: app, image: 'app:2', env: [{name: MODE, value: second}]}, {name: helper, image: app}]
          enableServiceLinks: null
          hostAliases: [{ip: 192.0.2.1, hostnames: [peer]}]
  optional: true
- lose-pod: {name: web-0}
  optional: true
- delete: {apiVersion: apps/v1, kind: ControllerRevision, metadata: {}}
  select: {labels: {}, index: 0}
  optional: true
- delete: {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data-web-1}}
  optional: true
- create:
    apiVersion: v1
    kind: ResourceQuota
    metadata: {name: dependents}
    spec:
      hard: {count/replicasets.apps: '0', count/controllerrevisions.apps: '0', count/jobs.batch: '0', persistentvolumeclaims: '0'}
  optional: true
- patch:
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: web}
    spec: {replicas: 3, updateStrategy: {rollingUpdate: {partition: 0}}}
  optional: true
- patch:
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: web}
    spec: {replicas: 2, template: {spec: {containers: [{name: app, image: 'app:3'}]}}}
  optional: true
