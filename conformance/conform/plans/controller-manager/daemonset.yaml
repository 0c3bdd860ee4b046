# A DaemonSet updates one node at a time, and runs one pod on each.
replaces: [daemonset-controller]
nodes: 2
setup:
- apiVersion: apps/v1
  kind: DaemonSet
  metadata: {name: agent}
  spec:
    updateStrategy: {type: OnDelete}  # a release with another hash of this template must not start early
    selector: {matchLabels: {app: agent}}
    template:
      metadata: {labels: {app: agent}}
      spec: {containers: [{name: agent, image: "agent:1"}]}
steps:
- patch:
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: agent}
    spec:
      updateStrategy: {type: RollingUpdate}
      template: {spec: {containers: [{name: agent, image: "agent:2"}]}}
invariants:
  one_pod_on_a_node: >-
    objects("nodes").all(n, objects("pods").filter(p,
    p.spec.?nodeName.orValue("") == n.metadata.name && !has(p.metadata.deletionTimestamp)).size() <= 1)
  one_pod_serves: objects("pods").exists(p, p.status.phase == "Running" && !has(p.metadata.deletionTimestamp))
  rollout_ends:
    eventually: >-
      objects("pods").map(p, p.spec.containers[0].image) == ["agent:2", "agent:2"]
      && objects("daemonsets").all(d, d.status.numberReady == 2)
