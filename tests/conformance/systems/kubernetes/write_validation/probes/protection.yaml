defaults:
  replaces: [persistentvolumeclaim-protection-controller, persistentvolume-protection-controller, ephemeral-volume-controller]
  needs: []
  nodes: 1
templates:
  PersistentVolumeClaim: &claim
    spec: {storageClassName: manual, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  Pod:
    spec: {nodeName: absent, containers: [{name: db, image: db}], volumes: [{name: data, ephemeral: {volumeClaimTemplate: *claim}}]}
probes:
  foreign-claim:
    steps:
    - {create: PersistentVolumeClaim db-data}
    - {create: Pod db}
    - {wait: 12}  # No cache may lack the pod.
    - {delete: PersistentVolumeClaim db-data}
