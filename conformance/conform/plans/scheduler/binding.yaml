# Two pods wait for a cordoned node that has capacity for one of them.
replaces: [kube-scheduler]
nodes: 1  # it has 4 processors
setup:
- {apiVersion: v1, kind: Node, metadata: {name: node-1}, spec: {unschedulable: true}}
- {apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: web, image: web, resources: {requests: {cpu: 3}}}]}}
- {apiVersion: v1, kind: Pod, metadata: {name: b}, spec: {containers: [{name: web, image: web, resources: {requests: {cpu: 3}}}]}}
steps:
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-1}, spec: {unschedulable: false}}
invariants:
  node_is_not_overcommitted: objects("pods").filter(p, has(p.spec.nodeName)).size() <= 1
  one_pod_is_bound:
    eventually: objects("pods").exists(p, has(p.spec.nodeName))
