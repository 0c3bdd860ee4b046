# ReplicaSets adopt, release and delete pods. The garbage collector orphans the pods of one, and collects those of another.
logged: [replicasets, pods]
setup:
- apiVersion: v1
  kind: Pod
  metadata: {name: stray, labels: {app: web}}
  spec: &pod {schedulerName: none, automountServiceAccountToken: false, containers: [{name: web, image: web}]}
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata: {name: web}
  spec: {replicas: 2, selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: *pod}}
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata: {name: db}
  spec: {replicas: 1, selector: {matchLabels: {app: db}}, template: {metadata: {labels: {app: db}}, spec: *pod}}
steps:
- patch: {apiVersion: v1, kind: Pod, metadata: {name: stray, labels: {app: other}}}
- patch: {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: web}, spec: {replicas: 1}}
- request:
    method: PATCH
    path: /api/v1/namespaces/default/pods/stray
    content_type: application/merge-patch+json
    body:
      metadata:
        ownerReferences:
        - {apiVersion: apps/v1, kind: ReplicaSet, name: db, uid: $(/apis/apps/v1/namespaces/default/replicasets/db uid)}
- wait: 12
- delete: {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: web}, propagationPolicy: Orphan}
- delete: {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: db}}
