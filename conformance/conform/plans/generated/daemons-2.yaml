# A DaemonSet updates with each strategy, while nodes come, change and go.
replaces: [daemonset-controller]
nodes: 3
steps:
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1, labels: {topology.kubernetes.io/zone: a, disk: ssd, cores: '8'}}}
  optional: true
  rest: false
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-2, labels: {topology.kubernetes.io/zone: b, disk: hdd}}}
  optional: true
  rest: false
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-3, labels: {topology.kubernetes.io/zone: a, disk: hdd}}}
  optional: true
- create:
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: web, labels: {team: a}}
    spec:
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: 'unready:2'}]}}
      minReadySeconds: 3600
  optional: true
- patch:
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: web}
    spec: {template: {spec: {containers: [{name: app, image: 'app:3'}]}}}
  optional: true
- patch:
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: web}
    spec: {template: {spec: {containers: [{name: app, image: 'app:1'}]}}}
  optional: true
- patch:
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: web}
    spec: {template: {spec: {containers: [{name: app, image: 'app:1'}], tolerations: [{key: b, effect: NoSchedule}]}}}
  optional: true
  rest: false
- patch:
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: web}
    spec: {updateStrategy: {type: OnDelete, rollingUpdate: null}}
  optional: true
- delete: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: web}, propagationPolicy: Background}
  optional: true
- create:
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: 'app:2'}]}}
      updateStrategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 50%, maxUnavailable: 0}}
      revisionHistoryLimit: 0
  optional: true
- patch:
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: web}
    spec: {template: {spec: {containers: [{name: app, image: 'app:3'}]}}}
  optional: true
- delete: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: web}, propagationPolicy: Foreground}
  optional: true
