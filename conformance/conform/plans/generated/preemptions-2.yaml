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
      containers: [{name: app, image: stays, resources: {limits: {example.com/device: '1'}}}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-2, labels: {app: web, version: v1}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app, resources: {limits: {example.com/device: '1'}}}]
      initContainers: [{name: init, image: done, resources: {limits: {example.com/device: '3'}}}, {name: second, image: done, resources: {limits: {example.com/device: '2'}}}]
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
      containers: [{name: app, image: pending, resources: {limits: {memory: 8193Mi}}}]
  optional: true
- create:
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: web}
    spec: {minAvailable: 1, selector: {matchLabels: {app: web}}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-4, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: pending, resources: {limits: {example.com/device: '3'}}}]
      priorityClassName: lowest
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-5, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: stays, resources: {limits: {cpu: 2001m}}}]
      priorityClassName: low
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-6, labels: {app: web, version: v2}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: stays, resources: {limits: {cpu: 1500m}}}]
      priorityClassName: low
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-7, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: pending, resources: {limits: {example.com/device: '2'}}}]
      priorityClassName: high
  optional: true
