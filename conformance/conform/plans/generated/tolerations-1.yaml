# Pods tolerate taints and cordons in each way, while these come and go.
replaces: [kube-scheduler]
nodes: 1
steps:
- patch:
    apiVersion: v1
    kind: Node
    metadata: {name: node-1}
    spec: {taints: [{key: b, effect: NoSchedule}, {key: a, effect: NoExecute}]}
  optional: true
- create: {apiVersion: v1, kind: Pod, metadata: {name: pod-1, labels: {app: web}}, spec: {containers: [{name: app, image: app}]}}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-2, labels: {app: web}}
    spec: {containers: [{name: app, image: app}], tolerations: [{key: b, operator: Exists, effect: NoSchedule}]}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-3, labels: {app: web}}
    spec:
      containers: [{name: app, image: app}]
      tolerations: [{key: b, operator: Equal}, {key: node.kubernetes.io/unschedulable, operator: Exists}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-4, labels: {app: web}}
    spec:
      containers: [{name: app, image: app}]
      tolerations: [{key: node.kubernetes.io/unschedulable, operator: Exists}, {operator: Exists, effect: NoExecute}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-5, labels: {app: web, version: v2}}
    spec: {containers: [{name: app, image: app}], tolerations: [{key: a, operator: Equal}]}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-6, labels: {app: web}}
    spec: {containers: [{name: app, image: app}], tolerations: [{operator: Exists, effect: NoExecute}, {key: b, value: x}]}
  optional: true
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, spec: {taints: [{key: a, effect: NoExecute}]}}
  optional: true
