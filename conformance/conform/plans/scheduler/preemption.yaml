# An urgent pod preempts one pod of lower priority: the one that no disruption budget protects.
replaces: [kube-scheduler]
nodes: 1  # it has 4 processors
setup:
- {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: urgent}, value: 1000}
- {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: normal}, value: 10}
# Without its budget this pod would be the victim, since it has the lowest priority.
- apiVersion: v1
  kind: Pod
  metadata: {name: protected, labels: {app: db}}
  spec: {containers: [{name: db, image: db, resources: {requests: {cpu: 1500m}}}]}
- apiVersion: policy/v1
  kind: PodDisruptionBudget
  metadata: {name: db}
  spec: {minAvailable: 1, selector: {matchLabels: {app: db}}}
- apiVersion: v1
  kind: Pod
  metadata: {name: victim}
  spec: {priorityClassName: normal, containers: [{name: web, image: web, resources: {requests: {cpu: 1500m}}}]}
steps:
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: urgent}
    spec: {priorityClassName: urgent, containers: [{name: web, image: web, resources: {requests: {cpu: 1500m}}}]}
invariants:
  protected_pod_is_kept: objects("pods").exists(p, p.metadata.name == "protected" && !has(p.metadata.deletionTimestamp))
  node_is_not_overcommitted: objects("pods").filter(p, has(p.spec.nodeName) && p.status.phase in ["Pending", "Running"]).size() <= 2
  urgent_pod_runs:
    eventually: objects("pods").exists(p, p.metadata.name == "urgent" && p.status.phase == "Running")
