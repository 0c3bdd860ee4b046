# The endpoints of a Service follow its ports and its selector, and the states of its pods.
replaces: [endpoints-controller, endpointslice-controller]
nodes: 1
steps:
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-1, labels: {app: db}}
    spec:
      containers: [{name: app, image: stays, ports: [{name: http, containerPort: 80}]}]
      terminationGracePeriodSeconds: 100000
      restartPolicy: Never
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-2, labels: {app: db, version: v1}}
    spec: {containers: [{name: app, image: pending}]}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-3, labels: {app: web}}
    spec:
      containers: [{name: app, image: stays}]
      terminationGracePeriodSeconds: 100000
      restartPolicy: Never
      initContainers: [{name: proxy, image: app, restartPolicy: Always, ports: [{name: proxy, containerPort: 81}]}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Service
    metadata: {name: web}
    spec: {selector: {app: web}, ports: [{name: a, port: 80, targetPort: 8080, protocol: UDP}, {name: b, port: 81}]}
  optional: true
- patch:
    apiVersion: v1
    kind: Service
    metadata: {name: web}
    spec: {ports: [{name: a, port: 80, targetPort: 8080, protocol: UDP, appProtocol: http}]}
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {name: pod-1, annotations: {kubeproof.io/behavior: succeeds}}}
  optional: true
- patch: {apiVersion: v1, kind: Service, metadata: {name: web, labels: {app: web}}}
  optional: true
