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
      containers: [{name: app, image: app}]
      initContainers: [{name: sidecar, image: app, restartPolicy: Always, resources: {requests: {memory: 4Gi}}}]
  optional: true
- lose-pod: {name: pod-1}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-1, labels: {app: db}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app, resources: {limits: {memory: 8193Mi}}}]
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-2, labels: {app: web, version: v1}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app, resources: {requests: {memory: 8Gi}}}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-3, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app, resources: {requests: {memory: 8193Mi}}}]
      initContainers: [{name: init, image: done, resources: {requests: {ephemeral-storage: 75Gi}}}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-4, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: pending}]
      initContainers: [{name: init, image: done, resources: {limits: {memory: '4294967296'}}}]
  optional: true
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, status: {allocatable: {ephemeral-storage: 150Gi}}}
  optional: true
- lose-node: {name: node-1}
  optional: true
- revive-node: {name: node-1}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-5, labels: {app: web, version: v2}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: stays}]
      initContainers: [{name: init, image: done, resources: {requests: {ephemeral-storage: 50Gi}}}, {name: second, image: done, resources: {limits: {ephemeral-storage: 50Gi}}}]
      runtimeClassName: sandbox
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-6, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app}]
      initContainers: [{name: init, image: done, resources: {requests: {memory: '9e9'}}}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-7, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: stays, resources: {requests: {ephemeral-storage: 25Gi}}}]
      initContainers: [{name: sidecar, image: app, restartPolicy: Always, resources: {requests: {memory: 8Gi}}}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-8, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: stays}]
      initContainers: [{name: init, image: done, resources: {requests: {ephemeral-storage: 75Gi}}}]
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {name: pod-8, annotations: {kubeproof.io/behavior: succeeds}}}
  optional: true
- delete: {apiVersion: v1, kind: Pod, metadata: {name: pod-4}}
  optional: true
- delete: {apiVersion: v1, kind: Pod, metadata: {name: pod-1}}
  optional: true
- delete: {apiVersion: v1, kind: Pod, metadata: {name: pod-6}}
  optional: true
