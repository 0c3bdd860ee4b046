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
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: 'app:2'}]}}
      replicas: 4
      strategy: {type: Recreate}
  optional: true
- patch:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec: {template: {spec: {containers: [{name: app, image: 'unready:1'}]}}}
  optional: true
  rest: false
- patch: {apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 1}}
  optional: true
- patch:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec: {template: {spec: {containers: [{name: app, image: 'app:2'}]}}}
  optional: true
  rest: false
- patch: {apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 7}}
  optional: true
