# An ordered StatefulSet is scaled down while some of its pods are not ready.
replaces: [statefulset-controller]
nodes: 1
steps:
- create:
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: web, annotations: {example.com/note: a}}
    spec:
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: app}]}}
      replicas: 2
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {name: web-1, annotations: {kubeproof.io/behavior: unready}}}
  optional: true
  rest: false
- patch: {apiVersion: v1, kind: Pod, metadata: {name: web-0, annotations: {kubeproof.io/behavior: unready}}}
  optional: true
- patch: {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: web}, spec: {replicas: 0}}
  optional: true
- delete: {apiVersion: v1, kind: Pod, metadata: {name: web-0}}
  optional: true
