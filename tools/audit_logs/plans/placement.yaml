# Two pods share a node, each with a selector, a toleration, a port and an anti-affinity. A third waits for their processors.
nodes: 1
logged: [nodes, pods]
setup:
- {apiVersion: v1, kind: Node, metadata: {name: node-1, labels: {disk: ssd}}}
steps:
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, spec: {taints: [{key: reserved, effect: NoSchedule}]}}
- wait: 12
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: a, labels: {app: first}}
    spec:
      <<: &common {automountServiceAccountToken: false, nodeSelector: {disk: ssd}, tolerations: [{key: reserved, operator: Exists}]}
      containers: [{name: web, image: web, ports: [{containerPort: 80, hostPort: 8001}], resources: {requests: {cpu: 2}}}]
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: rival-of-a}}}
- wait: 12
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: b, labels: {app: second}}
    spec:
      <<: *common
      containers: [{name: web, image: web, ports: [{containerPort: 80, hostPort: 8002}], resources: {requests: {cpu: 2}}}]
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: rival-of-b}}}
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: c}
    spec: {<<: *common, containers: [{name: web, image: web, resources: {requests: {cpu: 1}}}]}
- lose-pod: {name: a}
