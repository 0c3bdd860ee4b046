# A ReplicationController adopts, releases, replaces and removes pods in each state.
replaces: [replicationcontroller-controller]
nodes: 1
steps:
- create:
    apiVersion: v1
    kind: ReplicationController
    metadata: {name: web}
    spec:
      selector: {app: web}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: 'app:1'}]}}
      replicas: 3
      minReadySeconds: 3600
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {annotations: {controller.kubernetes.io/pod-deletion-cost: '1'}}}
  select: {labels: {}, index: 1}
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {ownerReferences: null}}
  select: {labels: {}, index: 1}
  optional: true
- patch: {apiVersion: v1, kind: ReplicationController, metadata: {name: web}, spec: {replicas: 1}}
  optional: true
- patch: {apiVersion: v1, kind: ReplicationController, metadata: {name: web}, spec: {minReadySeconds: null}}
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {annotations: {controller.kubernetes.io/pod-deletion-cost: '-1'}}}
  select: {labels: {}, index: 0}
  optional: true
- delete: {apiVersion: v1, kind: ReplicationController, metadata: {name: web}, propagationPolicy: Background}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: ReplicationController
    metadata: {name: web}
    spec:
      selector: {app: web}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: 'unready:1'}]}}
      replicas: 3
  optional: true
- patch:
    apiVersion: v1
    kind: ReplicationController
    metadata: {name: web}
    spec: {template: {spec: {containers: [{name: app, image: stays}], terminationGracePeriodSeconds: 100000}}}
  optional: true
- patch: {apiVersion: v1, kind: ReplicationController, metadata: {name: web}, spec: {replicas: 2}}
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {}, status: {phase: Failed, conditions: [{type: Ready, status: 'False'}]}}
  select: {labels: {}, index: 1}
  optional: true
- patch: {apiVersion: v1, kind: ReplicationController, metadata: {name: web}, spec: {replicas: 3}}
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {labels: {app: db}}}
  select: {labels: {}, index: 2}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-1, labels: {app: web}}
    spec: {containers: [{name: app, image: 'app:1'}]}
  optional: true
