# ReplicaSets adopt and release pods, and are deleted with each policy. For one, a second DELETE changes the policy.
logged: [replicasets, pods]
setup:
- apiVersion: v1
  kind: Pod
  metadata: {name: stray, labels: {app: web}}
  spec: &pod {schedulerName: none, automountServiceAccountToken: false, containers: [{name: web, image: web}]}
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata: {name: web}
  spec: {replicas: 1, selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: *pod}}
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata: {name: db}
  spec: {replicas: 1, selector: {matchLabels: {app: db}}, template: {metadata: {labels: {app: db}}, spec: *pod}}
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata: {name: cache}
  spec: {replicas: 1, selector: {matchLabels: {app: cache}}, template: {metadata: {labels: {app: cache}}, spec: *pod}}
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata: {name: queue}
  spec: {replicas: 4, selector: {matchLabels: {app: queue}}, template: {metadata: {labels: {app: queue}}, spec: *pod}}
steps:
- patch: {apiVersion: v1, kind: Pod, metadata: {name: stray, labels: {app: other}}}
- request:
    method: PATCH
    path: /api/v1/namespaces/default/pods/stray
    content_type: application/merge-patch+json
    body:
      metadata:
        ownerReferences:
        - {apiVersion: apps/v1, kind: ReplicaSet, name: db, uid: $(/apis/apps/v1/namespaces/default/replicasets/db uid)}
- delete: {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: web}, propagationPolicy: Orphan}
- delete: {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: db}}
- wait: 5
- delete: {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: cache}, propagationPolicy: Foreground}
- wait: 5
- delete: {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: queue}, propagationPolicy: Orphan}
  rest: false
- delete: {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: queue}}
