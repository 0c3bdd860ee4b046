defaults: {replaces: [statefulset-controller], needs: [garbage-collector-controller], nodes: 1, images: [broken=unready]}
templates:
  Pod: &pod
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: "web:1"}]}
  StatefulSet:
    spec: {replicas: 2, serviceName: web, selector: {matchLabels: {app: web}}, template: *pod}
anchors:
- &second {template: {spec: {containers: [{name: web, image: "web:2"}]}}}
- &claims [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
- &storage [persistentvolume-binder-controller, persistentvolume-attach-detach-controller, cloud-controller-manager]
probes:
  revision-of-predecessor:
    needs: []
    patience: 1
    steps:
    - {create: StatefulSet web, spec: {replicas: 1}}
    - {delete: StatefulSet web}
    - {create: StatefulSet web, spec: {replicas: 1}}
    - {delete: ControllerRevision 0}
    - {delete: Pod web-0}
    - {patch: StatefulSet web, spec: {replicas: 2}}
  padded-ordinal:
    steps:
    - {create: Pod web-01}
    - {create: Pod web-007}
    - {create: StatefulSet web}
    - {patch: StatefulSet web, spec: {replicas: 1}}
  huge-ordinal:
    steps:
    - {create: Pod web-4294967296}
    - {create: Pod web}
    - {create: StatefulSet web, metadata: {finalizers: [example.com/hold]}}
    - {delete: StatefulSet web}
  foreign-owners:
    needs: *storage
    steps:
    - create: StatefulSet web
      spec: {replicas: 1, volumeClaimTemplates: *claims, persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}}
    - apply: PersistentVolumeClaim data-web-0
      metadata: {ownerReferences: [{apiVersion: v1, kind: Widget, name: a, uid: a}]}
    - {patch: Pod web-0, metadata: {labels: {sync: a}}}
    - patch: PersistentVolumeClaim data-web-0
      metadata: {ownerReferences: [{apiVersion: example.com/v1, kind: StatefulSet, name: web, uid: a}]}
    - {patch: Pod web-0, metadata: {labels: {sync: b}}}
    - patch: PersistentVolumeClaim data-web-0
      metadata: {ownerReferences: [{apiVersion: v1, kind: Widget, name: a, uid: a, controller: true}]}
    - {lose-pod: {name: web-0}}
    - patch: PersistentVolumeClaim data-web-0
      metadata: {ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: web, uid: former}]}
    - {lose-pod: {name: web-0}}
    - patch: PersistentVolumeClaim data-web-0
      metadata: {ownerReferences: [{apiVersion: v1, kind: Pod, name: web-0, uid: former}]}
    - {lose-pod: {name: web-0}}
    - {delete: PersistentVolumeClaim data-web-0}
    - {lose-pod: {name: web-0}}
  twin-ordinals:
    steps:
    - {create: StatefulSet web}
    - {create: Pod web-05, faults: [down 2]}
    - {create: Pod web-5}
  revision-of-older-release:
    steps:
    - create: ControllerRevision web-old
      metadata: {labels: {app: web}}
      revision: 1
      data: {spec: {template: {<<: *pod, $patch: replace, metadata: {creationTimestamp: null, labels: {app: web}}}}}
    - {create: StatefulSet web}
    - {patch: StatefulSet web, spec: *second}
    - {patch: ControllerRevision web-old, revision: 2}
    - {patch: StatefulSet web, spec: {replicas: 1}}
  shared-claims:
    needs: *storage
    steps:
    - create: StatefulSet web
      spec:
        replicas: 1
        ordinals: {start: 1}
        updateStrategy: {type: OnDelete}
        persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete, whenScaled: Delete}
        volumeClaimTemplates: [{metadata: {name: data, labels: {tier: a}}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
    - patch: PersistentVolumeClaim data-web-1
      metadata: {ownerReferences: [&set {apiVersion: apps/v1, kind: StatefulSet, name: web, uid: of StatefulSet web}]}
    - {patch: Pod web-1, metadata: {labels: {sync: a}}}
    - patch: PersistentVolumeClaim data-web-1
      metadata: {ownerReferences: [*set, {apiVersion: v1, kind: Widget, name: a, uid: a, controller: true}]}
    - {patch: Pod web-1, metadata: {labels: {sync: b}}}
    - {patch: PersistentVolumeClaim data-web-1, metadata: {ownerReferences: null}}
    - {patch: StatefulSet web, spec: {replicas: 0}}
