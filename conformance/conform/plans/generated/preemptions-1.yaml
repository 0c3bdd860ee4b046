# Urgent pods preempt others for each resource, alone and at once.
replaces: [kube-scheduler]
nodes: 1
steps:
- create: {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: lowest}, value: -10}
  optional: true
  rest: false
- create: {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: low}, value: 10}
  optional: true
  rest: false
- create: {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: high}, value: 1000}
  optional: true
  rest: false
- create: {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: polite}, value: 1000, preemptionPolicy: Never}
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
      containers: [{name: app, image: app, resources: {limits: {memory: 12Gi}}}]
      initContainers: [{name: init, image: done, resources: {limits: {cpu: 1500m}}}]
      priorityClassName: low
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-2, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app, resources: {limits: {cpu: 1500m}}}]
      priorityClassName: low
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-3, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app}]
      initContainers: [{name: init, image: done, resources: {limits: {cpu: '2'}}}]
      priorityClassName: low
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-4, labels: {app: db}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: pending}]
      initContainers: [{name: sidecar, image: app, restartPolicy: Always, resources: {limits: {cpu: '1'}}}, {name: init, image: done, resources: {limits: {example.com/device: '1'}}}]
      priorityClassName: polite
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-5, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app, resources: {limits: {example.com/device: '3'}}}]
      priorityClassName: polite
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-6, labels: {app: db}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: stays, resources: {limits: {example.com/device: '3'}}}]
      priorityClassName: polite
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-7, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app, resources: {limits: {cpu: '1'}}}]
      priorityClassName: high
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-8, labels: {app: db}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: stays, resources: {limits: {example.com/device: '2'}}}]
      priorityClassName: high
  optional: true
- delete: {apiVersion: v1, kind: Pod, metadata: {name: pod-8}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-2, labels: {app: web, version: v2}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app, resources: {limits: {example.com/device: '1'}}}]
      priorityClassName: high
  optional: true
