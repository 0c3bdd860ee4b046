# A pod is not ready until the owner of its readiness gate opens it.
setup:
- apiVersion: v1
  kind: Pod
  metadata: {name: web}
  spec:
    containers: [{name: web, image: web}]
    terminationGracePeriodSeconds: 1
    readinessGates: [{conditionType: example.com/registered}]
steps:
- wait: 1
  assert: objects("pods").exists(p, p.status.conditions.exists(c, c.type == "Ready" && c.status == "False"))
- apply:
    apiVersion: v1
    kind: Pod
    metadata: {name: web}
    subresource: status
    status: {conditions: [{type: example.com/registered, status: "True"}]}
  assert: objects("pods").exists(p, p.status.conditions.exists(c, c.type == "Ready" && c.status == "True"))
