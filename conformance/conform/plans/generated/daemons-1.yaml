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
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          containers: [{name: app, image: 'pending:1'}]
          nodeSelector: {disk: ssd}
          tolerations: [{key: b, value: 'y', effect: PreferNoSchedule}]
  optional: true
- patch:
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: web}
    spec: {template: {spec: {containers: [{name: app, image: 'app:1'}], affinity: null}}}
  optional: true
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-3, labels: {topology.kubernetes.io/zone: c}}}
  optional: true
- patch:
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: web}
    spec:
      template:
        spec:
          containers: [{name: app, image: 'unready:2'}]
          affinity:
            nodeAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: NotIn, values: [ssd]}]}]
  optional: true
- patch:
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: web}
    spec: {template: {spec: {containers: [{name: app, image: 'app:3'}], tolerations: [{key: b, operator: Equal, value: x}]}}}
  optional: true
- add-node: {name: node-4, labels: {}}
  optional: true
- patch: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: web}, spec: {revisionHistoryLimit: 0}}
  optional: true
