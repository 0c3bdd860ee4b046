# The garbage collector keeps an orphan, deletes a dependent before its owner, and spares a later pod of the same name.
replaces: [garbage-collector-controller]
nodes: 1
setup:
- apiVersion: apps/v1
  kind: StatefulSet
  metadata: {name: db, finalizers: [example.com/backup]}
  spec:
    selector: {matchLabels: {app: db}}
    template:
      metadata: {labels: {app: db}}
      spec: {containers: [{name: db, image: db}]}
steps:
# Its pod is new when the ReplicaSet is deleted, so a cache may lack it.
- create:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: web, image: web}]}
- delete: {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: web}, propagationPolicy: Orphan}
- delete: {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, propagationPolicy: Foreground}
- create: {apiVersion: v1, kind: Pod, metadata: {name: db-0, labels: {app: repair}}, spec: {containers: [{name: db, image: db}]}}
invariants:
  orphan_is_kept: objects("pods").all(p, p.metadata.labels.app != "web" || !has(p.metadata.deletionTimestamp))
  namesake_is_kept: objects("pods").all(p, p.metadata.labels.app != "repair" || !has(p.metadata.deletionTimestamp))
  finalizer_is_kept: objects("statefulsets").exists(s, "example.com/backup" in s.metadata.finalizers)
  owner_waits_for_its_pod: >-
    objects("pods").all(p, p.metadata.labels.app != "db")
    || objects("statefulsets").exists(s, !has(s.metadata.deletionTimestamp) || "foregroundDeletion" in s.metadata.finalizers)
  deletions_end:
    eventually: >-
      objects("replicasets").all(r, !has(r.metadata.deletionTimestamp))
      && objects("statefulsets").all(s, !("foregroundDeletion" in s.metadata.finalizers))
