# Pods attract and repel each other by node and by zone, also when they are released at once.
replaces: [kube-scheduler]
nodes: 2
steps:
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1, labels: {topology.kubernetes.io/zone: a, disk: ssd, cores: '8'}}}
  optional: true
  rest: false
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-2, labels: {topology.kubernetes.io/zone: b, disk: hdd}}}
  optional: true
  rest: false
- create: {apiVersion: v1, kind: Namespace, metadata: {name: team}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-1, labels: {app: db}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      nodeSelector: {kubernetes.io/hostname: node-2}
      containers: [{name: app, image: app}]
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: web}}}, {topologyKey: kubernetes.io/hostname, labelSelector: {matchExpressions: [{key: version, operator: DoesNotExist}]}}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-2, labels: {app: web, version: v1}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      nodeSelector: {kubernetes.io/hostname: node-1}
      containers: [{name: app, image: app}]
      affinity:
        podAffinity:
          preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: topology.kubernetes.io/zone}}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-3, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      nodeSelector: {kubernetes.io/hostname: node-2}
      containers: [{name: app, image: app}]
      affinity:
        podAffinity:
          preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}}]
  optional: true
