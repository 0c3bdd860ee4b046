# The endpoints of a Service follow its ports and its selector, and the states of its pods.
replaces: [endpoints-controller, endpointslice-controller]
nodes: 2
steps:
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-1, labels: {app: web}}
    spec: {containers: [{name: app, image: app, ports: [{name: http, containerPort: 8080}]}], hostname: first, subdomain: web}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-2, labels: {app: web}}
    spec: {containers: [{name: app, image: unready, ports: [{name: http, containerPort: 80}]}]}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-3, labels: {app: db, version: v1}}
    spec: {containers: [{name: app, image: app}], restartPolicy: Never}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Service
    metadata: {name: web, labels: {team: a}, finalizers: [example.com/hold]}
    spec: {selector: {app: web}, publishNotReadyAddresses: true, ports: [{name: a, port: 80, targetPort: http}]}
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {name: pod-1, annotations: {kubeproof.io/behavior: succeeds}}}
  optional: true
- delete: {apiVersion: v1, kind: Pod, metadata: {name: pod-2}}
  optional: true
- delete: {apiVersion: v1, kind: Pod, metadata: {name: pod-1}}
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {name: pod-3, annotations: {kubeproof.io/behavior: unready}}}
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {name: pod-3, labels: {app: web}}}
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {name: pod-3, annotations: {kubeproof.io/behavior: runs}}}
  optional: true
- delete: {apiVersion: v1, kind: Service, metadata: {name: web}, propagationPolicy: Orphan}
  optional: true
