# Pods compete for devices and huge pages, while pods and nodes come, change and go.
replaces: [kube-scheduler]
nodes: 1
steps:
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-1, labels: {app: web, version: v2}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app}]
      initContainers: [{name: init, image: done, resources: {limits: {hugepages-2Mi: 6Mi, memory: 1Mi}}}]
  optional: true
- patch:
    apiVersion: v1
    kind: Node
    metadata: {name: node-1}
    status: {capacity: {example.com/device: '4', hugepages-2Mi: 8Mi}, allocatable: {example.com/device: '4', hugepages-2Mi: 8Mi}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-2, labels: {app: db}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app, resources: {limits: {example.com/device: '2'}}}]
  optional: true
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, spec: {unschedulable: true}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-3, labels: {app: db}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: stays, resources: {limits: {hugepages-2Mi: 4Mi, memory: 1Mi}}}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-4, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app, resources: {limits: {example.com/device: '2'}}}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-5, labels: {app: db}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app, resources: {limits: {example.com/device: '2'}}}]
  optional: true
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, spec: {unschedulable: null}}
  optional: true
- delete: {apiVersion: v1, kind: Pod, metadata: {name: pod-1}}
  optional: true
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, status: {allocatable: {example.com/device: '2'}}}
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {name: pod-3, annotations: {example.com/note: a}}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-1, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: stays, resources: {limits: {hugepages-2Mi: 6Mi, memory: 1Mi}}}]
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {name: pod-3, annotations: {kubeproof.io/behavior: succeeds}}}
  optional: true
