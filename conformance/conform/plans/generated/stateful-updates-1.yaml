# A StatefulSet scales and updates with each policy, while its pods fail and recover.
replaces: [statefulset-controller]
nodes: 1
steps:
- create:
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: 'app:3'}]}}
      serviceName: web
      replicas: 3
      updateStrategy: {type: OnDelete}
      revisionHistoryLimit: 1
      ordinals: {start: 1}
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {name: web-1, labels: {app: null}}}
  optional: true
