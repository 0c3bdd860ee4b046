# A Deployment rolls out with each strategy, and is scaled, paused and changed meanwhile.
replaces: [deployment-controller]
nodes: 1
steps:
- create:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web, annotations: {example.com/note: a}}
    spec:
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: 'app:1'}]}}
      replicas: 3
      strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}
  optional: true
- patch: {apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 5}}
  optional: true
- patch: {apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {paused: true}}
  optional: true
- patch:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec: {template: {spec: {containers: [{name: app, image: 'app:2'}]}}}
  optional: true
- patch:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec: {template: {spec: {containers: [{name: app, image: 'pending:1'}]}}}
  optional: true
  rest: false
- patch:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec: {template: {spec: {containers: [{name: app, image: stays}], terminationGracePeriodSeconds: 100000}}}
  optional: true
- patch: {apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {paused: null}}
  optional: true
