# Pods of different priority that may not preempt wait for the same place, on nodes that have their images.
replaces: [kube-scheduler]
nodes: 1
steps:
- create: {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: modest}, value: 10, preemptionPolicy: Never}
  optional: true
  rest: false
- create: {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: polite}, value: 1000, preemptionPolicy: Never}
  optional: true
  rest: false
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, status: {images: [{names: ['app:1'], sizeBytes: 900000000}]}}
  optional: true
  rest: false
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, spec: {unschedulable: true}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-1}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: 'app:1', resources: {requests: {cpu: 2001m}}}]
      priorityClassName: modest
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-2}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: 'app:1', resources: {requests: {cpu: '2.5'}}}]
      priorityClassName: polite
  optional: true
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, spec: {unschedulable: null}}
  optional: true
