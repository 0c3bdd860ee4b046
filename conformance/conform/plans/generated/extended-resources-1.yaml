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
