# Pods compete for devices and huge pages, while pods and nodes come, change and go.
replaces: [kube-scheduler]
nodes: 1
steps:
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-1, labels: {app: db}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app, resources: {limits: {hugepages-2Mi: 2Mi, memory: 1Mi}}}]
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
    metadata: {name: pod-2, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: stays}]
      initContainers: [{name: init, image: done, resources: {limits: {hugepages-2Mi: 4Mi, memory: 1Mi}}}, {name: sidecar, image: app, restartPolicy: Always, resources: {limits: {example.com/device: '2'}}}]
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-3, labels: {app: db}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app}]
      initContainers: [{name: init, image: done, resources: {limits: {example.com/device: '2'}}}, {name: sidecar, image: app, restartPolicy: Always, resources: {limits: {example.com/device: '1'}}}]
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {name: pod-3, annotations: {kubeproof.io/behavior: fails}}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-4, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app}]
      initContainers: [{name: sidecar, image: app, restartPolicy: Always, resources: {limits: {example.com/device: '1'}}}]
      nodeName: node-1
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {name: pod-2, annotations: {kubeproof.io/behavior: succeeds}}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-5, labels: {app: web, version: v2}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app, resources: {limits: {example.com/device: '2'}}}]
      nodeName: node-1
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-6, labels: {app: db}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: stays}]
      initContainers: [{name: sidecar, image: app, restartPolicy: Always, resources: {limits: {example.com/device: '2'}}}, {name: init, image: done, resources: {limits: {example.com/device: '1'}}}]
  optional: true
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, status: {allocatable: {example.com/device: '3'}}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-7, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app, resources: {limits: {example.com/device: '1'}}}]
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-8, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app, resources: {limits: {example.com/device: '2'}}}]
  optional: true
- delete: {apiVersion: v1, kind: Pod, metadata: {name: pod-7}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-7, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: pending}]
      initContainers: [{name: sidecar, image: app, restartPolicy: Always, resources: {limits: {hugepages-2Mi: 4Mi, memory: 1Mi}}}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-9, labels: {app: db}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app, resources: {limits: {example.com/device: '1'}}}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-10, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app}, {name: second, image: app, resources: {limits: {example.com/device: '3'}}}]
  optional: true
