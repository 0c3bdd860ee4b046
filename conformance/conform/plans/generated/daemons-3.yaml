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
          containers: [{name: app, image: stays}]
          terminationGracePeriodSeconds: 100000
          nodeSelector: {disk: hdd}
          tolerations: [{operator: Exists, effect: NoSchedule}]
      updateStrategy: {type: OnDelete}
      revisionHistoryLimit: 1
  optional: true
- lose-node: {name: node-3}
  optional: true
- lose-node: {name: node-1}
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {}, status: {phase: Succeeded, conditions: [{type: Ready, status: 'False'}]}}
  select: {labels: {}, index: 0}
  optional: true
- patch: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: web}, spec: {revisionHistoryLimit: 0}}
  optional: true
- revive-node: {name: node-1}
  optional: true
- patch:
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: web}
    spec:
      template:
        spec:
          containers: [{name: app, image: 'app:1'}]
          nodeSelector: {disk: ssd}
          affinity:
            nodeAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: NotIn, values: [ssd]}]}, {matchExpressions: [{key: disk, operator: In, values: [ssd]}]}]
          tolerations: [{key: b, value: 'y', effect: NoExecute}]
  optional: true
  rest: false
- patch: {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: web}, spec: {revisionHistoryLimit: null}}
  optional: true
