# The endpoints of a Service follow its ports and its selector, and the states of its pods.
replaces: [endpoints-controller, endpointslice-controller]
nodes: 2
steps:
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-1, labels: {app: web}}
    spec: {containers: [{name: app, image: pending}], restartPolicy: Never, hostname: first, subdomain: other}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-2, labels: {app: web}}
    spec:
      containers: [{name: app, image: stays, ports: [{name: http, containerPort: 8080}]}]
      terminationGracePeriodSeconds: 100000
      hostname: first
      subdomain: other
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-3, labels: {app: web, version: v1}}
    spec:
      containers: [{name: app, image: stays, ports: [{name: http, containerPort: 80, protocol: UDP}]}]
      terminationGracePeriodSeconds: 100000
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Service
    metadata: {name: web}
    spec:
      clusterIP: None
      selector: {app: web, version: v1}
      publishNotReadyAddresses: true
      ports: [{port: 80, targetPort: proxy, protocol: UDP}]
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {name: pod-3, labels: {version: null}}}
  optional: true
