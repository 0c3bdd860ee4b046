# Urgent pods preempt others for ports, affinities and spreads, but not where they could not run anyway.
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
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1, labels: {topology.kubernetes.io/zone: a, disk: ssd, cores: '8'}}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-1, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: stays}]
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: db}}, matchLabelKeys: [version]}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-2, labels: {app: db}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app, ports: [{containerPort: 80, hostPort: 80}]}]
      topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}, maxSkew: 2, whenUnsatisfiable: DoNotSchedule}]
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
      priorityClassName: low
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-4, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app, ports: [{containerPort: 80, hostPort: 80}]}]
      priorityClassName: low
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-2, labels: {app: db}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app}]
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
      containers: [{name: app, image: stays, ports: [{containerPort: 80, hostPort: 80}]}]
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchExpressions: [{key: app, operator: NotIn, values: [web]}]}}]
      priorityClassName: polite
  optional: true
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, spec: {unschedulable: true}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-6, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app, resources: {requests: {cpu: '3'}}}]
      affinity:
        podAffinity:
          preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}}]
      priorityClassName: low
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-7, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: pending, ports: [{containerPort: 80, hostPort: 80}], resources: {requests: {cpu: '3'}}}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-8, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: stays, ports: [{containerPort: 80, hostPort: 80}], resources: {requests: {cpu: '3'}}}]
      priorityClassName: low
  optional: true
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, spec: {unschedulable: null}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-9, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: stays}]
      priorityClassName: high
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-10, labels: {app: db}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app, ports: [{containerPort: 80, hostPort: 80}]}]
      topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchExpressions: [{key: version, operator: DoesNotExist}]}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, matchLabelKeys: [version]}]
      priorityClassName: low
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-11, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: stays, ports: [{containerPort: 80, hostPort: 80}]}]
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: web}}}}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-12, labels: {app: db}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app}]
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchExpressions: [{key: version, operator: Exists}]}, mismatchLabelKeys: [version]}, {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-13, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: stays, ports: [{containerPort: 80, hostPort: 80}]}]
      topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: web}}, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, nodeTaintsPolicy: Honor}]
      priorityClassName: high
  optional: true
