# Pods spread over nodes and zones, of which some are closed, also when they are released at once.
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
  rest: false
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, spec: {taints: [{key: a, effect: NoSchedule}]}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-1, labels: {app: db}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: pending}]
      topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-2, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app}]
      topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, matchLabelKeys: [version]}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-3, labels: {app: db}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: stays}]
      topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: web}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]
  optional: true
