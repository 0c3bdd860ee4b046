# A pod is bound only after its claim, and to the node of its local volume.
replaces: [kube-scheduler]
nodes: 2
setup:
- apiVersion: storage.k8s.io/v1
  kind: StorageClass
  metadata: {name: local}
  provisioner: kubernetes.io/no-provisioner
  volumeBindingMode: WaitForFirstConsumer
- apiVersion: v1
  kind: PersistentVolume
  metadata: {name: disk}
  spec:
    storageClassName: local
    capacity: {storage: 1Gi}
    accessModes: [ReadWriteOnce]
    local: {path: /data}
    nodeAffinity:
      required:
        nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [node-2]}]}]
- apiVersion: v1
  kind: PersistentVolumeClaim
  metadata: {name: data}
  spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
steps:
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: db}
    spec:
      containers: [{name: db, image: db}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
invariants:
  pod_is_at_its_volume: objects("pods").all(p, p.spec.?nodeName.orValue("node-2") == "node-2")
  claim_is_bound_first: >-
    objects("pods").all(p, !has(p.spec.nodeName)) || objects("persistentvolumeclaims").all(c, has(c.spec.volumeName))
  pod_runs:
    eventually: objects("pods").all(p, p.status.phase == "Running")
