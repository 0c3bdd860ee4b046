# A ReplicationController adopts, releases, replaces and removes pods in each state.
replaces: [replicationcontroller-controller]
nodes: 2
steps:
- create:
    apiVersion: v1
    kind: ReplicationController
    metadata: {name: web, annotations: {example.com/note: a}, labels: {team: a}}
    spec:
      selector: {app: web}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: 'unready:1'}]}}
      replicas: 2
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-1, labels: {app: web}}
    spec: {containers: [{name: app, image: stays}], terminationGracePeriodSeconds: 100000}
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {annotations: {kubeproof.io/behavior: runs}}}
  select: {labels: {}, index: 0}
  optional: true
- delete: {apiVersion: v1, kind: ReplicationController, metadata: {name: web}, propagationPolicy: Orphan}
  optional: true
- create:
    apiVersion: v1
    kind: ReplicationController
    metadata: {name: web}
    spec:
      selector: {app: web}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: 'app:1'}]}}
      replicas: 3
  optional: true
- delete: {apiVersion: v1, kind: Pod, metadata: {}}
  select: {labels: {}, index: 1}
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {annotations: {controller.kubernetes.io/pod-deletion-cost: '-1'}}}
  select: {labels: {}, index: 0}
  optional: true
- patch: {apiVersion: v1, kind: ReplicationController, metadata: {name: web}, spec: {replicas: null}}
  optional: true
- patch: {apiVersion: v1, kind: ReplicationController, metadata: {name: web}, spec: {replicas: 0}}
  optional: true
