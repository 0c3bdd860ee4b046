# A volume is attached to the node of its pod, and detached when that pod is gone.
replaces: [persistentvolume-attach-detach-controller]
nodes: 1
setup:
- apiVersion: v1
  kind: PersistentVolume
  metadata: {name: disk}
  spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], csi: {driver: disk.example.com, volumeHandle: disk}}
- apiVersion: v1
  kind: PersistentVolumeClaim
  metadata: {name: data}
  spec: {storageClassName: "", accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
steps:
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: db}
    spec: {containers: [{name: db, image: db}], volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}
- lose-pod: {name: db}
invariants:
  attachment_follows_pod:
    eventually: >-
      objects("volumeattachments").size() == objects("pods").size()
      && objects("nodes").all(n, n.status.?volumesAttached.orValue([]).size() == objects("pods").size())
