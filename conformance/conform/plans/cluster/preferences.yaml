# Of two nodes that fit, a pod gets the one that it prefers.
replaces: [kube-scheduler]
nodes: 2
steps:
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-2, labels: {disk: ssd}}}
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: db, labels: {app: db}}
    spec:
      containers: [{name: web, image: web}]
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - {weight: 100, preference: {matchExpressions: [{key: disk, operator: Exists}]}}
  assert: objects("pods").exists(p, p.metadata.name == "db" && p.spec.nodeName == "node-2")
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: near}
    spec:
      containers: [{name: web, image: web}]
      affinity:
        podAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - {weight: 100, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: db}}}}
  # This assertion and the next name no node, since db is on either one if the scheduler has ignored its preference.
  assert: >-
    objects("pods").exists(p, p.metadata.name == "near"
    && objects("pods").exists(db, db.metadata.name == "db" && p.spec.nodeName == db.spec.nodeName))
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: far}
    spec:
      containers: [{name: web, image: web}]
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - {weight: 100, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: db}}}}
  assert: >-
    objects("pods").exists(p, p.metadata.name == "far"
    && objects("pods").exists(db, db.metadata.name == "db" && p.spec.nodeName != db.spec.nodeName))
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, spec: {taints: [{key: team, effect: PreferNoSchedule}]}}
- create: {apiVersion: v1, kind: Pod, metadata: {name: plain}, spec: {containers: [{name: web, image: web}]}}
  assert: objects("pods").exists(p, p.metadata.name == "plain" && p.spec.nodeName == "node-2")
