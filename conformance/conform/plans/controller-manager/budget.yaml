# A disruption budget allows the eviction of one of two pods, and not that of the other.
replaces: [disruption-controller]
nodes: 1
setup:
- {apiVersion: v1, kind: Pod, metadata: {name: a, labels: {app: db}}, spec: {containers: [{name: db, image: db}]}}
- {apiVersion: v1, kind: Pod, metadata: {name: b, labels: {app: db}}, spec: {containers: [{name: db, image: db}]}}
- apiVersion: policy/v1
  kind: PodDisruptionBudget
  metadata: {name: db}
  spec: {minAvailable: 1, selector: {matchLabels: {app: db}}}
steps:
- evict: {name: a}
- evict: {name: b}  # the API server must refuse it
invariants:
  one_pod_serves: objects("pods").exists(p, !has(p.metadata.deletionTimestamp))
  allows_only_spare_pods: >-
    objects("poddisruptionbudgets").all(b,
    b.status.disruptionsAllowed < objects("pods").filter(p, !has(p.metadata.deletionTimestamp)).size())
  pods_are_counted:
    eventually: objects("poddisruptionbudgets").all(b, b.status.currentHealthy == objects("pods").size())
