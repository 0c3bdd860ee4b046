# A disruption budget counts the pods of each kind of workload, and limits evictions.
replaces: [disruption-controller]
nodes: 1
steps:
- create:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 3
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: unready}]}}
  optional: true
- create:
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: web, annotations: {example.com/note: a}}
    spec: {minAvailable: 100%, selector: {}}
  optional: true
- patch: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web}, spec: {minAvailable: null, maxUnavailable: 5}}
  optional: true
- patch: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web}, spec: {selector: {matchLabels: {app: web}}}}
  optional: true
- patch: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web}, spec: {minAvailable: null, maxUnavailable: 0}}
  optional: true
