# A kubelet makes a pod ready again that was marked as unready, as happens when its node misses heartbeats.
setup:
- {apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: web, image: web}], terminationGracePeriodSeconds: 1}}
steps:
- apply:
    apiVersion: v1
    kind: Pod
    metadata: {name: web}
    subresource: status
    status: {conditions: [{type: Ready, status: "False"}]}
  assert: objects("pods").exists(p, p.status.conditions.exists(c, c.type == "Ready" && c.status == "True"))
