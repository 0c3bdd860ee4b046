# Two pods become endpoints of a Service. One loses its label, and the other is deleted, as is a pod without a node.
nodes: 1
logged: [nodes, pods, services, endpointslices]
setup:
- {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}
steps:
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: a, labels: {app: web}}
    spec: &pod {automountServiceAccountToken: false, terminationGracePeriodSeconds: 2, containers: [{name: web, image: web}]}
- create: {apiVersion: v1, kind: Pod, metadata: {name: b, labels: {app: web}}, spec: *pod}
- patch: {apiVersion: v1, kind: Pod, metadata: {name: a, labels: {app: other}}}
- request: {method: DELETE, path: /api/v1/namespaces/default/pods/b}
- wait: 3
- create: {apiVersion: v1, kind: Pod, metadata: {name: c}, spec: {<<: *pod, schedulerName: none}}
- request: {method: DELETE, path: /api/v1/namespaces/default/pods/c}
