# A node has 4 processors.
defaults: {replaces: [kube-scheduler], nodes: 1}
templates:
  Pod:
    spec: {containers: [{name: web, image: web, resources: {requests: {cpu: 1500m}}}]}
probes:
  malformed-affinity:
    nodes: 2
    steps:
    - create: Pod preferring
      spec: {affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, preference: {matchExpressions: [{key: size, operator: Gt, values: [big]}]}}]}}}
    - {delete: Pod preferring}
    - {create: Pod a}
