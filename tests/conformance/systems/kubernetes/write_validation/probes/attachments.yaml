defaults: {replaces: [persistentvolume-attach-detach-controller], needs: [persistentvolume-binder-controller], nodes: 1}
templates:
  Node:
    metadata: {annotations: {volumes.kubernetes.io/controller-managed-attach-detach: "true"}}
    status: {conditions: [{type: Ready, status: "True"}]}
  PersistentVolume:
    spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], csi: {driver: disk.example.com, volumeHandle: disk}}
  PersistentVolumeClaim: &claim
    spec: {storageClassName: "", accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  Pod:
    spec: {nodeName: n-1, containers: [{name: db, image: db}], volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}
anchors:
- &attached {patch: VolumeAttachment 0, status: {attached: true}}
probes:
  moving:
    steps:
    - {create: Node n-$i, repeat: 2}
    - {create: Pod first}
    - {create: PersistentVolumeClaim data, spec: {volumeName: disk}}
    - {create: PersistentVolume disk, spec: {claimRef: {namespace: default, name: data}}, faults: [reject create volumeattachments.storage.k8s.io]}
    - {wait: 2}
    - {<<: *attached, rest: false}
    - {wait: 2, faults: [reject patch nodes/status]}
    - {patch: Node n-1, status: {volumesInUse: [kubernetes.io/csi/disk.example.com^disk]}}
    - {create: Pod second, spec: {nodeName: n-2}, faults: [down]}
    - {lose-pod: {name: first}}
    - {patch: Node n-1, spec: {taints: [{key: node.kubernetes.io/out-of-service, effect: NoExecute}]}, rest: false}
    - {wait: 4, faults: [reject delete volumeattachments.storage.k8s.io]}
    - {create: Pod stray, spec: {nodeName: absent}, faults: [down]}
    - *attached
    - {delete: Node n-2}
    - {delete: Node n-1}
    - {lose-pod: {name: second}, faults: [expire]}
    - {wait: 62}
  in-tree:
    steps:
    - {create: Node n-1}
    - {create: CSINode n-1, metadata: {annotations: {storage.alpha.kubernetes.io/migrated-plugins: kubernetes.io/aws-ebs}}, spec: {drivers: []}}
    - {create: Pod db, spec: {volumes: [{name: data, awsElasticBlockStore: {volumeID: vol-1}}]}}
    - {wait: 1}
    - *attached
    - {lose-pod: {name: db}}
    - {wait: 1}
  broken-bindings:
    needs: []
    steps:
    - {create: Node n-1}
    - {create: PersistentVolumeClaim db-data, spec: {volumeName: disk}}
    - {patch: PersistentVolumeClaim db-data, status: {phase: Bound}}
    - {create: Pod db, spec: {volumes: [{name: data, ephemeral: {volumeClaimTemplate: *claim}}]}}
    - &user {create: Pod first, spec: {initContainers: [{name: init, image: init}], volumes: [{name: data, persistentVolumeClaim: {claimName: db-data}}]}}
    - {create: PersistentVolume disk}
    - {<<: *user, create: Pod second}
    - {patch: PersistentVolume disk, spec: {claimRef: {namespace: default, name: db-data, uid: earlier}}}
    - {<<: *user, create: Pod third}
    - {patch: PersistentVolume disk, spec: {claimRef: {uid: of PersistentVolumeClaim db-data}}}
    - {<<: *user, create: Pod fourth}
    - {create: VolumeAttachment stray, spec: {attacher: disk.example.com, nodeName: n-1, source: {persistentVolumeName: absent}}, faults: [down]}
  migrated:
    steps:
    - {create: Node n-1}
    - create: CSINode n-1
      metadata: {annotations: {storage.alpha.kubernetes.io/migrated-plugins: "kubernetes.io/aws-ebs,kubernetes.io/portworx-volume"}}
      spec: {drivers: []}
    - {create: PersistentVolume disk, spec: {csi: null, awsElasticBlockStore: {volumeID: "aws://zone/vol-1"}}}
    - {create: PersistentVolumeClaim data}
    - {create: Pod db}
    - {wait: 1}
    - *attached
    - {create: PersistentVolume other, spec: {csi: null, portworxVolume: {volumeID: other}}}
    - {create: PersistentVolumeClaim other}
    - {create: Pod other, spec: {volumes: [{name: data, persistentVolumeClaim: {claimName: other}}]}}
    - {wait: 1}
    - {patch: VolumeAttachment 1, status: {attached: true}}
    - {wait: 2}
    - {patch: Node n-1, metadata: {labels: {tier: back}}, faults: [down]}
    - {lose-pod: {name: db}}
    - {wait: 2}
    - {lose-pod: {name: other}}
    - {wait: 2}
