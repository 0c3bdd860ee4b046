# Pods compete for processors, by requests of each sort of container, while pods and nodes come, change and go.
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
      containers: [{name: app, image: stays, resources: {limits: {cpu: '1'}}}]
  optional: true
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, spec: {unschedulable: true}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-2, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app}]
      resources: {requests: {cpu: '2'}}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-3, labels: {app: web, version: v2}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: stays, resources: {requests: {cpu: '1'}}}]
      initContainers: [{name: sidecar, image: app, restartPolicy: Always, resources: {requests: {cpu: '1'}}}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-4, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app, resources: {requests: {cpu: 1500m}}}]
      runtimeClassName: sandbox
  optional: true
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, spec: {unschedulable: null}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-5, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app, resources: {requests: {cpu: '1'}}}]
  optional: true
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, status: {allocatable: {cpu: '6'}}}
  optional: true
