# A Deployment rolls out a new image within its surge, loses a pod, and is scaled down and paused.
nodes: 1
logged: [deployments, replicasets, pods]
setup:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: web}
  spec:
    replicas: 2
    strategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web}}
      spec: {automountServiceAccountToken: false, containers: [{name: web, image: "web:1"}]}
steps:
- wait: 12
- patch:
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec: {template: {spec: {containers: [{name: web, image: "web:2"}]}}}
- wait: 5
- lose-pod: {selector: {app: web}}
- patch: {apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 1}}
- patch: {apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {paused: true}}
