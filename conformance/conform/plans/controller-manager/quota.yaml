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
hazards:
  usage_is_not_too_low:
    when: [stale-cache]
    effect: The controller overwrites the usage with the count of its cached pods, so that more are admitted than the quota allows.
    see: findings/quota-recount.md
  usage_is_exact:
    when: [stale-cache]
    effect: A usage that was computed from a stale cache stays wrong until the next resync, for up to five minutes.
    see: findings/quota-recount.md
