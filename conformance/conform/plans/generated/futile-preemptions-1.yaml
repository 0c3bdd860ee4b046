# An urgent pod spares a node on which its victims would free too little, and another preempts for the number of pods.
replaces: [kube-scheduler]
nodes: 2
steps:
- create: {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: high}, value: 1000}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: important}
    spec:
      containers: [{name: app, image: app, resources: {requests: {cpu: '3', memory: 12Gi}}}]
      nodeName: node-1
      priorityClassName: high
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: small}
    spec: {containers: [{name: app, image: app, resources: {requests: {cpu: 500m, memory: 1Gi}}}], nodeName: node-1}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: large}
    spec: {containers: [{name: app, image: app, resources: {requests: {cpu: '3', memory: 12Gi}}}], nodeName: node-2}
  optional: true
  rest: false
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, status: {allocatable: {pods: '2'}}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-1}
    spec: {containers: [{name: app, image: app}], nodeSelector: {kubernetes.io/hostname: node-1}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: urgent}
    spec: {containers: [{name: app, image: app, resources: {requests: {cpu: '3', memory: 12Gi}}}], priorityClassName: high}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-2}
    spec: {containers: [{name: app, image: app}], nodeSelector: {kubernetes.io/hostname: node-1}, priorityClassName: high}
  optional: true
