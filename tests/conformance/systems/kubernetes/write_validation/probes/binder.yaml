# The binder removes released host paths that contain /tmp/. The one below cannot exist, since /proc has no such folder.
defaults: {replaces: [persistentvolume-binder-controller], needs: [], nodes: 1}
templates:
  PersistentVolume:
    spec: {capacity: {storage: 2Gi}, accessModes: [ReadWriteOnce], storageClassName: manual, hostPath: {path: /proc/tmp/absent}}
  PersistentVolumeClaim:
    spec: {storageClassName: manual, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
anchors:
- &data {namespace: default, name: data, uid: of PersistentVolumeClaim data}
- &released {claimRef: {namespace: default, name: gone, uid: gone}, persistentVolumeReclaimPolicy: Delete}
- &csi {hostPath: null, csi: {driver: disk.example.com, volumeHandle: disk}}
- &completed {annotations: {pv.kubernetes.io/bind-completed: "true"}}
- &chosen {annotations: {pv.kubernetes.io/bound-by-controller: "yes"}}
- &external {annotations: {pv.kubernetes.io/provisioned-by: disk.example.com}}
- &host-path {pv.kubernetes.io/provisioned-by: kubernetes.io/host-path}
probes:
  restored-bindings:
    steps:
    - {create: PersistentVolume disk}
    - {create: PersistentVolumeClaim data, metadata: *completed, spec: {volumeName: disk}}
    - {wait: 2}
    - {create: PersistentVolumeClaim nameless, metadata: *completed}
    - {create: PersistentVolumeClaim absent, metadata: *completed, spec: {volumeName: absent}}
    - {create: PersistentVolumeClaim rival, metadata: *completed, spec: {volumeName: disk}}
    - {patch: PersistentVolume disk, status: {phase: Available}}
    - {create: PersistentVolume reserved, spec: {claimRef: *data}}
    - {create: PersistentVolume chosen, metadata: *chosen, spec: {claimRef: *data}}
    - {create: PersistentVolume surplus, metadata: *external, spec: {<<: *released, claimRef: *data}}
    - {create: PersistentVolume namesake, spec: {claimRef: {<<: *data, uid: earlier}}}
    - {create: PersistentVolume early, spec: {claimRef: {namespace: default, name: late}}}
    - {create: PersistentVolumeClaim late, spec: {volumeName: early}}
    - {wait: 2}
  resizing:
    steps:
    - {create: PersistentVolume grown, metadata: {annotations: {volume.alpha.kubernetes.io/pre-resize-capacity: 1024Mi}}}
    - {create: PersistentVolumeClaim grown, spec: {volumeName: grown}}
    - {create: PersistentVolume odd, metadata: {annotations: {volume.alpha.kubernetes.io/pre-resize-capacity: small}}}
    - {create: PersistentVolumeClaim odd, spec: {volumeName: odd}}
    - &fast {create: PersistentVolume fast, spec: {<<: *csi, volumeAttributesClassName: fast}}
    - {create: PersistentVolumeClaim fast, spec: {volumeAttributesClassName: fast}}
    - {patch: PersistentVolume fast, metadata: {finalizers: null}}
    - {delete: PersistentVolume fast}
    - *fast
    - {wait: 3}
  migration:
    steps:
    - create: PersistentVolume disk
      metadata: {annotations: {pv.kubernetes.io/provisioned-by: kubernetes.io/aws-ebs}, finalizers: [kubernetes.io/pv-controller]}
      spec: {<<: *released, hostPath: null, awsElasticBlockStore: {volumeID: vol-1}}
    - {create: PersistentVolumeClaim old, metadata: {annotations: {volume.beta.kubernetes.io/storage-provisioner: kubernetes.io/gce-pd}}}
    - {patch: PersistentVolumeClaim old, metadata: {annotations: {volume.kubernetes.io/storage-provisioner: disk.example.com}}}
    - {create: StorageClass migrated, provisioner: kubernetes.io/aws-ebs}
    - {create: PersistentVolumeClaim new, spec: {storageClassName: migrated}}
    - {patch: PersistentVolumeClaim new, metadata: {annotations: {volume.beta.kubernetes.io/storage-provisioner: null}}}
    - {create: StorageClass local, provisioner: kubernetes.io/no-provisioner, metadata: {annotations: {storageclass.kubernetes.io/is-default-class: "false"}}}
    - {create: PersistentVolumeClaim classless, spec: {storageClassName: null}}
    - {patch: StorageClass local, metadata: {annotations: {storageclass.kubernetes.io/is-default-class: "true"}}, rest: false}
    - {patch: PersistentVolumeClaim classless, metadata: {labels: {woken: "yes"}}}
  reclaiming:
    steps:
    - create: PersistentVolume own
      metadata: {annotations: *host-path, finalizers: [external-provisioner.volume.kubernetes.io/finalizer]}
      spec: {persistentVolumeReclaimPolicy: Delete}
    - {patch: PersistentVolume own, spec: {persistentVolumeReclaimPolicy: Retain}}
    - {patch: PersistentVolume own, spec: *released}
    - {create: PersistentVolume static, spec: *released}
    - {create: PersistentVolume kept, spec: {<<: *released, hostPath: {path: /proc/absent}}}
    - {create: PersistentVolume driven, spec: {<<: [*released, *csi]}}
    - {create: PersistentVolume fibre, spec: &fibre {<<: *released, hostPath: null, fc: {wwids: [disk]}}}
    - {create: PersistentVolume mislabelled, metadata: {annotations: *host-path}, spec: *fibre}
    - {create: PersistentVolume removed, metadata: {annotations: {pv.kubernetes.io/provisioned-by: kubernetes.io/rbd}}, spec: *released}
    - {create: PersistentVolumeClaim data, spec: {volumeName: other}}
    - {create: PersistentVolume surplus, metadata: {annotations: *host-path}, spec: {<<: *released, claimRef: *data}}
  failed-reclaiming:
    steps:
    - create: PersistentVolume own
      metadata: {annotations: *host-path, finalizers: [kubernetes.io/pv-controller]}
      spec: *released
      faults: [reject update persistentvolumes]
    - {create: PersistentVolume static, spec: *released, faults: [reject delete persistentvolumes]}
  recycling:
    nodes: 0  # No kubelet ends a recycler before the probe does.
    steps:
    - {create: PersistentVolume fibre, spec: {<<: *fibre, persistentVolumeReclaimPolicy: Recycle}, faults: [reject update persistentvolumes/status 2]}
    - {wait: 3}
    - {create: Pod done, spec: &user {nodeName: absent, containers: [{name: db, image: db}], volumes: [{name: data, persistentVolumeClaim: {claimName: gone}}]}}
    - {patch: Pod done, status: {phase: Succeeded}}
    - {create: Pod user, spec: *user}
    - {create: PersistentVolume disk, spec: &recycled {<<: *released, persistentVolumeReclaimPolicy: Recycle}, faults: [fail-read get persistentvolumes]}
    - {wait: 3}
    - {lose-pod: {name: user}}
    - {wait: 3}
    - {patch: Pod recycler-for-disk, status: {phase: Succeeded}}
    - {create: PersistentVolume share, metadata: *chosen, spec: {<<: *recycled, capacity: {storage: 20Gi}, hostPath: null, nfs: {server: nfs.example.com, path: /data}}}
    - {patch: Pod recycler-for-share, status: {phase: Succeeded}}
  failed-recycling:
    nodes: 0
    steps:
    - {create: PersistentVolume disk, spec: *recycled}
    - {patch: Pod recycler-for-disk, status: {phase: Failed}, faults: [reject update persistentvolumes/status]}
    - {wait: 3}
    - {patch: Pod recycler-for-disk, status: {phase: Succeeded}, faults: [reject update persistentvolumes]}
    - {wait: 3}
    - {create: ConfigMap restart, faults: [down]}
    - {wait: 3}
    - {patch: Pod recycler-for-disk, status: {phase: Succeeded}}
  # The binder makes folders in /tmp/hostpath_pv. It removes each with its volume.
  host-paths:
    needs: [persistentvolumeclaim-protection-controller, persistentvolume-protection-controller]
    flags: [--enable-hostpath-provisioner]
    steps:
    - {create: StorageClass manual, provisioner: kubernetes.io/host-path}
    - {create: StorageClass options, provisioner: kubernetes.io/host-path, mountOptions: [ro]}
    - {create: PersistentVolumeClaim data, faults: [reject update persistentvolumeclaims, fail-read get persistentvolumes]}
    - {wait: 5}
    - {create: PersistentVolumeClaim copy, spec: {dataSource: {kind: PersistentVolumeClaim, name: data}}}
    - {create: PersistentVolumeClaim options, spec: {storageClassName: options}}
    - {create: PersistentVolumeClaim stray, metadata: {annotations: {volume.kubernetes.io/selected-node: absent}}}
    - {create: PersistentVolumeClaim block, metadata: &placed {annotations: {volume.kubernetes.io/selected-node: node-1}}, spec: {volumeMode: Block}, faults: [reject update persistentvolumeclaims 2]}
    - {wait: 5}
    - {create: PersistentVolumeClaim placed, metadata: *placed}
    - {delete: PersistentVolumeClaim data}
    - {delete: PersistentVolumeClaim placed}
    - {wait: 1}
  unconfirmed-host-path:
    needs: [persistentvolumeclaim-protection-controller, persistentvolume-protection-controller]
    flags: [--enable-hostpath-provisioner]
    steps:
    - {create: StorageClass manual, provisioner: kubernetes.io/host-path}
    - {create: PersistentVolumeClaim data, faults: [lose-response create persistentvolumes, hold persistentvolumes 2]}
    - {wait: 14}
    - {delete: PersistentVolumeClaim data}
    - {wait: 1}
