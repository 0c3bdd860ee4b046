# Each kind of write and read of the API, on ConfigMaps, a Lease and a pod. The name `a` is used twice.
logged: [configmaps, leases, pods]
bodies: [configmaps]
reads: true
steps:
- create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {step: "1"}}
- request:
    method: PUT
    path: &a /api/v1/namespaces/default/configmaps/a
    body: {metadata: {name: a, resourceVersion: $(/api/v1/namespaces/default/configmaps/a resourceVersion)}, data: {step: "2"}}
- request: {method: PUT, path: *a, body: {metadata: {name: a}, data: {step: "3"}}}
- request: {method: PATCH, path: *a, content_type: &merge application/merge-patch+json, body: {data: {step: "4"}}}
- wait: 4
- request: {method: GET, path: *a}
- request: {method: GET, path: "/api/v1/namespaces/default/configmaps?fieldSelector=metadata.name=a"}
- request: {method: GET, path: "/api/v1/namespaces/default/configmaps?fieldSelector=metadata.name=a&resourceVersion=0"}
- request: {method: GET, path: "/api/v1/namespaces/default/configmaps?fieldSelector=metadata.name=a&resourceVersion=2"}
- request: {method: DELETE, path: *a, body: {preconditions: {uid: $(/api/v1/namespaces/default/configmaps/a uid)}}}
- create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}
- request: {method: DELETE, path: *a}
- create: {apiVersion: v1, kind: ConfigMap, metadata: {name: kept, finalizers: [example.com/keep]}}
- request: {method: DELETE, path: &kept /api/v1/namespaces/default/configmaps/kept}
- request: {method: PATCH, path: *kept, content_type: *merge, body: {metadata: {finalizers: null}}}
- request:
    method: POST
    path: /apis/coordination.k8s.io/v1/namespaces/default/leases
    body: {metadata: {name: lock}, spec: {leaseDurationSeconds: 10}}
- request:
    method: PUT
    path: /apis/coordination.k8s.io/v1/namespaces/default/leases/lock
    body:
      metadata: {name: lock, resourceVersion: $(/apis/coordination.k8s.io/v1/namespaces/default/leases/lock resourceVersion)}
      spec: {leaseDurationSeconds: 20}
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: web}
    spec: {schedulerName: none, automountServiceAccountToken: false, containers: [{name: web, image: web}]}
- request: {method: POST, path: /api/v1/namespaces/default/pods/web/binding, body: {metadata: {name: web}, target: {name: far}}}
- patch: {apiVersion: v1, kind: Pod, metadata: {name: web, labels: {step: "1"}}}
- patch: {apiVersion: v1, kind: Pod, metadata: {name: web, labels: {step: "2"}}}
