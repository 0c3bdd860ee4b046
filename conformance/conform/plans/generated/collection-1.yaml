# Workloads are deleted with each policy, while their pods terminate, are held and lose their owners.
replaces: [garbage-collector-controller]
nodes: 1
steps:
- create:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata: {name: web}
    spec:
      replicas: 1
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: 'app:1'}]}}
  optional: true
- create:
    apiVersion: v1
    kind: ConfigMap
    metadata:
      name: configmap-1
      ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web, uid: 00000000-0000-0000-0000-000000000000}]
  optional: true
- create:
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: web}
    spec:
      replicas: 2
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: 'unready:2'}]}}
  optional: true
- delete: {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: web}, propagationPolicy: Orphan}
  optional: true
- delete: {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: web}, propagationPolicy: Foreground}
  optional: true
- create:
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: web}
    spec:
      replicas: 2
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: app, image: stays}], terminationGracePeriodSeconds: 100000}
  optional: true
- create:
    apiVersion: v1
    kind: ConfigMap
    metadata:
      name: configmap-1
      ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web, uid: 00000000-0000-0000-0000-000000000000}]
  optional: true
- create:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata: {name: web}
    spec:
      replicas: 1
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: app, image: stays}], terminationGracePeriodSeconds: 100000}
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {name: web-0, ownerReferences: null}}
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {name: web-0, ownerReferences: null}}
  optional: true
- create:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 2
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: 'app:2'}]}}
  optional: true
- delete: {apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, propagationPolicy: Background}
  optional: true
- delete: {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: web}, propagationPolicy: Background}
  optional: true
