# The pod of a node that stops sending heartbeats is evicted, and that of a healthy node is not.
replaces: [node-lifecycle-controller, taint-eviction-controller]
nodes: 2
setup:
- apiVersion: v1
  kind: Pod
  metadata: {name: healthy}
  spec:
    nodeName: node-1
    containers: [{name: web, image: web}]
    tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 0}]
- apiVersion: v1
  kind: Pod
  metadata: {name: lost}
  spec:
    nodeName: node-2
    containers: [{name: web, image: web}]
    tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 0}]
steps:
- lose-node: {name: node-2}
invariants:
  healthy_pod_is_kept: objects("pods").exists(p, p.metadata.name == "healthy" && !has(p.metadata.deletionTimestamp))
  lost_pod_is_not_removed: objects("pods").exists(p, p.metadata.name == "lost")  # it may still run
  lost_pod_is_evicted:
    eventually: objects("pods").all(p, p.metadata.name != "lost" || has(p.metadata.deletionTimestamp))
