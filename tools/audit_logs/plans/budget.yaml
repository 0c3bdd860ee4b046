# A disruption budget allows the eviction of one of two pods, and not that of the other. A third pod comes, and is lost.
nodes: 1
logged: [poddisruptionbudgets, pods]
setup:
- apiVersion: v1
  kind: Pod
  metadata: {name: a, labels: {app: db}}
  spec: &db {nodeName: node-1, automountServiceAccountToken: false, containers: [{name: db, image: db}]}
- {apiVersion: v1, kind: Pod, metadata: {name: b, labels: {app: db}}, spec: *db}
- apiVersion: policy/v1
  kind: PodDisruptionBudget
  metadata: {name: db}
  spec: {minAvailable: 1, selector: {matchLabels: {app: db}}}
steps:
- evict: {name: a}
- evict: {name: b}
- wait: 12
- create: {apiVersion: v1, kind: Pod, metadata: {name: c, labels: {app: db}}, spec: *db}
- lose-pod: {name: c}
