# Pods compete for host ports, with each protocol and address.
replaces: [kube-scheduler]
nodes: 1
steps:
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-1, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app}, {name: second, image: app, ports: [{containerPort: 81, hostPort: 81}]}]
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-2, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app}]
      initContainers: [{name: init, image: app, ports: [{containerPort: 81, hostPort: 80, protocol: UDP}]}]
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
      initContainers: [{name: init, image: app, restartPolicy: Always, ports: [{containerPort: 81, hostIP: 0.0.0.0}]}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-4, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app, ports: [{containerPort: 81, hostPort: 80}]}]
  optional: true
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, spec: {unschedulable: true}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-5, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: stays, ports: [{containerPort: 81, hostPort: 80, hostIP: 192.0.2.1}]}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-6, labels: {app: db}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app}]
      initContainers: [{name: init, image: app, restartPolicy: Always, ports: [{containerPort: 80, hostPort: 80}]}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-7, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: pending, ports: [{containerPort: 81, protocol: SCTP}]}]
  optional: true
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, spec: {unschedulable: null}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-8, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: stays, ports: [{containerPort: 81, hostPort: 80, protocol: SCTP}, {containerPort: 81, hostPort: 80, protocol: UDP, hostIP: 192.0.2.1}]}]
  optional: true
- lose-node: {name: node-1}
  optional: true
- revive-node: {name: node-1}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-9, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app, ports: [{containerPort: 80, hostPort: 80, protocol: SCTP}, {containerPort: 81, hostIP: 192.0.2.1}]}]
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {name: pod-3, annotations: {kubeproof.io/behavior: fails}}}
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {name: pod-8, annotations: {kubeproof.io/behavior: fails}}}
  optional: true
- delete: {apiVersion: v1, kind: Pod, metadata: {name: pod-4}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-4, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app, ports: [{containerPort: 81, hostPort: 81}]}]
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-10, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app, ports: [{containerPort: 80}, {containerPort: 80, hostPort: 80, hostIP: 192.0.2.2}]}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-11, labels: {app: db}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: stays, ports: [{containerPort: 81, hostPort: 80, protocol: SCTP}]}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-12, labels: {app: web}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 100000
      containers: [{name: app, image: app}, {name: second, image: app, ports: [{containerPort: 81, hostPort: 81}]}]
  optional: true
