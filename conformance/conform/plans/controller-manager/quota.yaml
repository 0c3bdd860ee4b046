# A quota counts the pods of its namespace, and gets the share of a deleted one back.
replaces: [resourcequota-controller]
nodes: 1
setup:
- {apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: web, image: web}]}}
steps:
- create: {apiVersion: v1, kind: ResourceQuota, metadata: {name: team}, spec: {hard: {pods: "2"}}}
- create: {apiVersion: v1, kind: Pod, metadata: {name: b}, spec: {containers: [{name: web, image: web}]}}
- delete: {apiVersion: v1, kind: Pod, metadata: {name: a}}
invariants:
  usage_is_not_too_low: >-
    objects("resourcequotas").all(q, !has(q.status.used)
    || int(q.status.used.pods) >= objects("pods").filter(p, !has(p.metadata.deletionTimestamp)).size())
  usage_is_exact:
    eventually: objects("resourcequotas").all(q, has(q.status.used) && int(q.status.used.pods) == objects("pods").size())
