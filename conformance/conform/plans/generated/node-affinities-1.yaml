# Pods select nodes with each operator, while the labels of nodes change.
replaces: [kube-scheduler]
nodes: 1
steps:
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1, labels: {topology.kubernetes.io/zone: a, disk: ssd, cores: '8'}}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-1, labels: {app: web}}
    spec:
      containers: [{name: app, image: app}]
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: NotIn, values: [hdd, ssd]}]}, {matchExpressions: [{key: cores, operator: DoesNotExist}, {key: gpu, operator: NotIn, values: ['']}]}]
          preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, preference: {matchExpressions: [{key: gpu, operator: NotIn, values: ['']}]}}]
  optional: true
  rest: false
- create: {apiVersion: v1, kind: Pod, metadata: {name: pod-2, labels: {app: web}}, spec: {containers: [{name: app, image: app}]}}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-3, labels: {app: db, version: v2}}
    spec:
      containers: [{name: app, image: app}]
      nodeSelector: {disk: ssd}
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms: [{matchFields: [{key: metadata.name, operator: In, values: [node-2]}]}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-4, labels: {app: db}}
    spec:
      containers: [{name: app, image: app}]
      nodeSelector: {disk: hdd}
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms: [{matchExpressions: [{key: gpu, operator: NotIn, values: ['']}, {key: cores, operator: DoesNotExist}]}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-5, labels: {app: web}}
    spec:
      containers: [{name: app, image: app}]
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms: [{matchExpressions: [{key: gpu, operator: NotIn, values: ['']}]}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-6, labels: {app: web}}
    spec:
      containers: [{name: app, image: app}]
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms: [{matchExpressions: [{key: gpu, operator: NotIn, values: ['']}, {key: gpu, operator: NotIn, values: ['']}]}]
  optional: true
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1, labels: {gpu: ''}}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-7, labels: {app: web}}
    spec:
      containers: [{name: app, image: app}]
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: In, values: [hdd]}], matchFields: [{key: metadata.name, operator: In, values: [node-1]}]}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-8, labels: {app: web}}
    spec: {containers: [{name: app, image: app}], nodeSelector: {disk: hdd, cores: '8'}, affinity: {nodeAffinity: {}}}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-9, labels: {app: web}}
    spec:
      containers: [{name: app, image: app}]
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms: [{matchExpressions: [{key: gpu, operator: In, values: ['']}, {key: cores, operator: Gt, values: ['8']}]}]
      schedulingGates: [{name: example.com/gate}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-10, labels: {app: web}}
    spec:
      containers: [{name: app, image: app}]
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms: [{matchExpressions: [{key: gpu, operator: In, values: ['']}]}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-11, labels: {app: web}}
    spec:
      containers: [{name: app, image: app}]
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms: [{matchFields: [{key: metadata.name, operator: NotIn, values: [node-1]}]}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-12, labels: {app: web}}
    spec:
      containers: [{name: app, image: app}]
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: In, values: [hdd]}], matchFields: [{key: metadata.name, operator: NotIn, values: [node-1]}]}]
  optional: true
