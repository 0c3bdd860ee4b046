# A quota refuses some pods of a workload.
replaces: [deployment-controller, replicaset-controller]
nodes: 2
steps:
- apply: {apiVersion: v1, kind: ResourceQuota, metadata: {name: pods}, spec: {hard: {pods: '0'}}}
  optional: true
- create:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 3
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: 'app:2'}]}}
  optional: true
- patch:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec: {template: {spec: {containers: [{name: app, image: 'app:1'}]}}}
  optional: true
- apply: {apiVersion: v1, kind: ResourceQuota, metadata: {name: pods}, spec: {hard: {pods: '1'}}}
  optional: true
- patch: {apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 2}}
  optional: true
