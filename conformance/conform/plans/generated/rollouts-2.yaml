# A Deployment rolls out with each strategy, and is scaled, paused and changed meanwhile.
replaces: [deployment-controller]
nodes: 1
steps:
- create:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: 'app:1'}]}}
      replicas: 5
      strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 100%, maxUnavailable: 0}}
      revisionHistoryLimit: 1
  optional: true
- patch: {apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 3}}
  optional: true
- patch:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec: {template: {spec: {containers: [{name: app, image: 'unready:2'}]}}}
  optional: true
- patch:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec: {template: {metadata: {annotations: {kubectl.kubernetes.io/restartedAt: b}}}}
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {annotations: {kubeproof.io/behavior: unready}}}
  select: {labels: {}, index: 1}
  optional: true
- patch:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec: {template: {spec: {containers: [{name: app, image: stays}], terminationGracePeriodSeconds: 100000}}}
  optional: true
- patch: {apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {paused: true}}
  optional: true
- patch: {apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {paused: null}}
  optional: true
