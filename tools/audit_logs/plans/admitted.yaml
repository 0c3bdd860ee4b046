# A quota admits two pods, and two Services get addresses. Then the namespace is deleted with all of them.
logged: [resourcequotas, pods, services]
setup:
- {apiVersion: v1, kind: ResourceQuota, metadata: {name: limit}, spec: {hard: {pods: 2}}}
steps:
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: a}
    spec: &pod {schedulerName: none, automountServiceAccountToken: false, containers: [{name: web, image: web}]}
- create: {apiVersion: v1, kind: Pod, metadata: {name: b}, spec: *pod}
- create: {apiVersion: v1, kind: Service, metadata: {name: a}, spec: {clusterIP: 10.96.0.21, ports: [{port: 80}]}}
- create: {apiVersion: v1, kind: Service, metadata: {name: b}, spec: {clusterIP: 10.96.0.22, ports: [{port: 80}]}}
- request: {method: DELETE, path: /api/v1/namespaces/default/pods/b}
- request: {method: DELETE, path: /api/v1/namespaces/admitted}
- wait: 14
