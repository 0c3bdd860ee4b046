# The endpoints of a Service follow its ports and its selector, and the states of its pods.
replaces: [endpoints-controller, endpointslice-controller]
nodes: 2
steps:
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-1, labels: {app: web}}
    spec:
      containers: [{name: app, image: unready, ports: [{name: http, containerPort: 80}]}]
      restartPolicy: Never
      hostname: first
      subdomain: web
      initContainers: [{name: proxy, image: app, restartPolicy: Always, ports: [{name: proxy, containerPort: 81}]}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-2, labels: {app: web}}
    spec: {containers: [{name: app, image: app}], readinessGates: [{conditionType: example.com/gate}]}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-3, labels: {app: web, version: v1}}
    spec:
      containers: [{name: app, image: pending, ports: [{name: http, containerPort: 80}]}]
      restartPolicy: Never
      hostname: first
      subdomain: web
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Service
    metadata: {name: web}
    spec: {selector: {app: web}, ports: [{name: a, port: 80, appProtocol: http}, {name: b, port: 81, targetPort: 8080}]}
  optional: true
- delete: {apiVersion: v1, kind: Service, metadata: {name: web}, propagationPolicy: Orphan}
  optional: true
- delete: {apiVersion: v1, kind: Pod, metadata: {name: pod-2}}
  optional: true
- create:
    apiVersion: v1
    kind: Service
    metadata: {name: web, labels: {team: a}}
    spec:
      selector: {app: web, version: v1}
      ports: [{name: a, port: 80, targetPort: proxy, protocol: UDP}, {name: b, port: 81, targetPort: http}]
  optional: true
