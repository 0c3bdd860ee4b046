# A ReplicationController adopts, releases, replaces and removes pods in each state.
replaces: [replicationcontroller-controller]
nodes: 2
steps:
- create:
    apiVersion: v1
    kind: ReplicationController
    metadata: {name: web}
    spec:
      selector: {app: web}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: 'unready:2'}]}}
      replicas: 2
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {labels: {version: v2}}}
  select: {labels: {}, index: 1}
  optional: true
- delete: {apiVersion: v1, kind: Pod, metadata: {}}
  select: {labels: {}, index: 0}
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {labels: {version: null}}}
  select: {labels: {}, index: 0}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-1, labels: {app: web}}
    spec: {containers: [{name: app, image: 'pending:1'}]}
  optional: true
- patch: {apiVersion: v1, kind: ReplicationController, metadata: {name: web}, spec: {replicas: 0}}
  optional: true
