# One of two claims gets the only volume. A second volume that was reserved for that claim is freed, and goes to the other.
logged: [persistentvolumes, persistentvolumeclaims]
setup:
- apiVersion: v1
  kind: PersistentVolume
  metadata: {name: first}
  spec: {capacity: {storage: 2Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /data}}
- apiVersion: v1
  kind: PersistentVolumeClaim
  metadata: {name: a}
  spec: &claim {storageClassName: "", accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
- {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: b}, spec: *claim}
steps:
- request:
    method: POST
    path: /api/v1/persistentvolumes
    body:
      metadata: {name: second, annotations: {pv.kubernetes.io/bound-by-controller: "yes"}}
      spec:
        capacity: {storage: 2Gi}
        accessModes: [ReadWriteOnce]
        hostPath: {path: /more}
        claimRef: {namespace: default, name: a, uid: $(/api/v1/namespaces/default/persistentvolumeclaims/a uid)}
- wait: 20
- delete: {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: a}}
