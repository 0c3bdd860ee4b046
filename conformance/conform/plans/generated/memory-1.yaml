# Pods compete for memory and local storage, while pods and nodes come, change and go.
replaces: [kube-scheduler]
nodes: 1
steps:
- create:
    apiVersion: node.k8s.io/v1
    kind: RuntimeClass
    metadata: {name: sandbox}
    handler: sandbox
    overhead: {podFixed: {cpu: '1', memory: 4Gi}}
  optional: true
  rest: false
- patch:
    apiVersion: v1
    kind: Node
    metadata: {name: node-1}
    status: {capacity: {example.com/device: '4', hugepages-2Mi: 8Mi}, allocatable: {example.com/device: '4', hugepages-2Mi: 8Mi}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-1, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: stays, resources: {requests: {ephemeral-storage: 50Gi}}}]
      initContainers: [{name: sidecar, image: app, restartPolicy: Always, resources: {requests: {memory: 8Gi}}}]
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-2, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app}]
      initContainers: [{name: init, image: done, resources: {requests: {memory: 4Gi}}}]
  optional: true
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, spec: {unschedulable: true}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-3, labels: {app: web, version: v1}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: stays}]
      initContainers: [{name: sidecar, image: app, restartPolicy: Always, resources: {limits: {memory: 8Gi}}}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-4, labels: {app: db}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: pending}]
      initContainers: [{name: sidecar, image: app, restartPolicy: Always, resources: {requests: {memory: 4Gi}}}, {name: init, image: done, resources: {requests: {ephemeral-storage: 25Gi}}}]
      runtimeClassName: sandbox
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-5, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: stays, resources: {limits: {memory: 8193Mi}}}]
  optional: true
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, spec: {unschedulable: null}}
  optional: true
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, spec: {unschedulable: true}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-6, labels: {app: web, version: v1}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app}]
      resources: {requests: {memory: 4Gi}}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-7, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: pending, resources: {requests: {memory: '9e9'}}}]
      initContainers: [{name: init, image: done, resources: {limits: {ephemeral-storage: 50Gi}}}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-8, labels: {app: db}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: pending, resources: {limits: {ephemeral-storage: 50Gi}}}]
  optional: true
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, spec: {unschedulable: null}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-9, labels: {app: db}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app}]
      resources: {requests: {memory: '4294967296'}}
  optional: true
