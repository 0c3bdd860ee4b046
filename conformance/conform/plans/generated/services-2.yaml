# The endpoints of a Service follow its ports and its selector, and the states of its pods.
replaces: [endpoints-controller, endpointslice-controller]
nodes: 1
steps:
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-1, labels: {app: web}}
    spec:
      containers: [{name: app, image: stays, ports: [{name: http, containerPort: 8080}]}]
      terminationGracePeriodSeconds: 100000
      restartPolicy: Never
      initContainers: [{name: proxy, image: app, restartPolicy: Always, ports: [{name: proxy, containerPort: 81}]}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-2, labels: {app: web}}
    spec:
      containers: [{name: app, image: stays, ports: [{name: http, containerPort: 8080}]}]
      terminationGracePeriodSeconds: 100000
      restartPolicy: Never
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-3, labels: {app: web}}
    spec:
      containers: [{name: app, image: stays, ports: [{name: http, containerPort: 80}]}]
      terminationGracePeriodSeconds: 100000
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Service
    metadata: {name: web, annotations: {example.com/note: a}, labels: {team: a}}
    spec:
      selector: {app: web}
      publishNotReadyAddresses: true
      ports: [{name: a, port: 80, targetPort: proxy}, {name: b, port: 81, targetPort: 8080}]
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-4, labels: {app: web}}
    spec: {containers: [{name: app, image: unready, ports: [{name: http, containerPort: 80}]}], restartPolicy: Never}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-5, labels: {app: web, version: v1}}
    spec:
      containers: [{name: app, image: pending, ports: [{name: http, containerPort: 8080}]}]
      readinessGates: [{conditionType: example.com/gate}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-6, labels: {app: web}}
    spec: {containers: [{name: app, image: unready}], restartPolicy: Never}
  optional: true
- delete: {apiVersion: v1, kind: Pod, metadata: {name: pod-3}}
  optional: true
- patch: {apiVersion: v1, kind: Service, metadata: {name: web, labels: {version: v1}}}
  optional: true
- delete: {apiVersion: v1, kind: Pod, metadata: {name: pod-2}}
  optional: true
- patch: {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {publishNotReadyAddresses: null}}
  optional: true
