# Taints evict the pods that do not tolerate them, or not for long.
replaces: [node-lifecycle-controller, taint-eviction-controller]
nodes: 1
steps:
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-1, labels: {app: db}}
    spec:
      containers: [{name: app, image: stays}]
      terminationGracePeriodSeconds: 100000
      tolerations: [{key: a, value: x}, {operator: Exists, effect: NoExecute, tolerationSeconds: 3600}]
      nodeName: node-1
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-2, labels: {app: web}}
    spec: {containers: [{name: app, image: app}], tolerations: [{key: a, operator: Exists, effect: NoSchedule}], nodeName: node-1}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-3, labels: {app: web, version: v1}}
    spec:
      containers: [{name: app, image: stays}]
      terminationGracePeriodSeconds: 100000
      tolerations: [{key: node.kubernetes.io/unschedulable, operator: Exists, effect: NoSchedule}]
      nodeName: node-1
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-4, labels: {app: web}}
    spec:
      containers: [{name: app, image: stays}]
      terminationGracePeriodSeconds: 100000
      tolerations: [{operator: Exists, effect: NoExecute, tolerationSeconds: 0}]
      nodeName: node-1
  optional: true
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, spec: {taints: [{key: b, effect: NoExecute}]}}
  optional: true
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, spec: {taints: null}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-2, labels: {app: db}}
    spec: {containers: [{name: app, image: app}], tolerations: [{key: a, effect: NoSchedule}], nodeName: node-1}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-5, labels: {app: db}}
    spec:
      containers: [{name: app, image: app}]
      tolerations: [{key: a, operator: Equal, value: x, effect: NoExecute, tolerationSeconds: 3600}]
      nodeName: node-1
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-6, labels: {app: web, version: v1}}
    spec:
      containers: [{name: app, image: app}]
      tolerations: [{key: node.kubernetes.io/unschedulable, operator: Exists, effect: PreferNoSchedule}]
      nodeName: node-1
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-7, labels: {app: web}}
    spec:
      containers: [{name: app, image: app}]
      tolerations: [{operator: Exists, effect: NoSchedule}, {key: node.kubernetes.io/unschedulable, operator: Exists, effect: NoExecute}]
      nodeName: node-1
  optional: true
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, spec: {taints: [{key: b, value: x, effect: NoExecute}]}}
  optional: true
