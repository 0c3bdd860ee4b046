# A StatefulSet scales and updates with each policy, while its pods fail and recover.
replaces: [statefulset-controller]
nodes: 1
steps:
- create:
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: web, annotations: {example.com/note: a}}
    spec:
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: 'app:2'}]}}
      replicas: 2
      updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 2}}
      minReadySeconds: 3600
      revisionHistoryLimit: 1
  optional: true
- patch:
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: web}
    spec: {template: {spec: {containers: [{name: app, image: 'app:1'}]}}}
  optional: true
  rest: false
- patch: {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: web}, spec: {replicas: 1}}
  optional: true
- patch:
    apiVersion: v1
    kind: Pod
    metadata: {name: web-0}
    status: {phase: Failed, conditions: [{type: Ready, status: 'False'}]}
  optional: true
- delete: {apiVersion: v1, kind: Pod, metadata: {name: web-0}}
  optional: true
