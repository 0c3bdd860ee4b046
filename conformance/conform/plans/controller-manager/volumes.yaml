# One of two claims gets the only volume, and keeps it.
replaces: [persistentvolume-binder-controller]
nodes: 1
setup:
- apiVersion: v1
  kind: PersistentVolume
  metadata: {name: disk}
  spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /data}}
steps:
- create:
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: a}
    spec: {storageClassName: "", accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
- create:
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: b}
    spec: {storageClassName: "", accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
invariants:
  volume_has_one_claim: objects("persistentvolumeclaims").filter(c, has(c.spec.volumeName)).size() <= 1
  volume_is_not_released: objects("persistentvolumes").all(v, v.status.phase != "Released")
  one_claim_is_bound:
    eventually: objects("persistentvolumeclaims").exists(c, c.status.phase == "Bound")
