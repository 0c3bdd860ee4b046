defaults: {replaces: [statefulset-controller], needs: [garbage-collector-controller], nodes: 1, images: [broken=unready]}
templates:
  Pod: &pod
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: "web:1"}]}
  StatefulSet:
    spec: {replicas: 2, serviceName: web, selector: {matchLabels: {app: web}}, template: *pod}
anchors:
- &second {template: {spec: {containers: [{name: web, image: "web:2"}]}}}
- &third {template: {spec: {containers: [{name: web, image: "web:3"}]}}}
- &first {template: {spec: {containers: [{name: web, image: "web:1"}]}}}
- &broken {template: {spec: {containers: [{name: web, image: "broken"}]}}}
- &claims [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
- &storage [persistentvolume-binder-controller, persistentvolume-attach-detach-controller, cloud-controller-manager]
probes:
  lifetime:
    needs: []
    steps:
    - {create: StatefulSet web}
    - {delete: StatefulSet web, faults: [expire 2]}
    - {create: StatefulSet web}
    - {delete: StatefulSet web, faults: [expire]}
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
  stale-owner:
    needs: []
    steps:
    - {create: StatefulSet web}
    - {delete: StatefulSet web, faults: [hold statefulsets.apps 4]}
    - {create: StatefulSet web, metadata: {finalizers: [example.com/hold]}}
    - {patch: ControllerRevision 0, metadata: {ownerReferences: null}}
    - {wait: 2}
    - {delete: StatefulSet web, faults: [hold statefulsets.apps 3]}
    - {patch: ControllerRevision 0, metadata: {ownerReferences: null}}
    - {wait: 2}
  terminating-namespace:
    namespace: doomed
    needs: []
    steps:
    - {create: StatefulSet web, faults: [next-step create pods]}
    - {delete: Namespace doomed}
    - {wait: 2}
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
  revisions:
    errors: true
    steps:
    - {create: StatefulSet web, metadata: {annotations: {note: a}}, spec: {replicas: 1}}
    - {patch: StatefulSet web, spec: *second}
    - {patch: StatefulSet web, spec: *first, faults: [touch update controllerrevisions.apps]}
    - {delete: StatefulSet web, propagationPolicy: Orphan}
    - {create: StatefulSet web, spec: {replicas: 1, revisionHistoryLimit: 0}}
    - {patch: StatefulSet web, spec: *third, faults: [hold controllerrevisions.apps]}
    - {patch: Pod web-0, metadata: {labels: {statefulset.kubernetes.io/pod-name: null}}, faults: [touch update pods]}
    - {patch: Pod web-0, status: {phase: Failed}}
    - {patch: StatefulSet web, spec: *second, faults: [next-step delete pods]}
    - {lose-pod: {name: web-0}}
  retention:
    errors: true
    needs: *storage
    steps:
    - {create: StatefulSet web, spec: {volumeClaimTemplates: *claims, podManagementPolicy: Parallel}}
    - {patch: StatefulSet web, spec: {persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}}}
    - {patch: StatefulSet web, spec: {persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain}}}
    - {patch: StatefulSet web, spec: {replicas: 3, persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete, whenScaled: Delete}}}
    - {patch: StatefulSet web, spec: {replicas: 2}}
    - {patch: StatefulSet web, spec: {persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain}}}
    - {patch: StatefulSet web, spec: {replicas: 1}}
    - {patch: StatefulSet web, spec: {replicas: 2}}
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
  pod-without-claim:
    needs: *storage
    steps:
    - {create: Pod web-0}
    - {create: StatefulSet web, spec: {volumeClaimTemplates: *claims}, faults: [reject create persistentvolumeclaims]}
    - {delete: Pod web-0}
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
    errors: true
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
  availability:
    steps:
    - {create: StatefulSet web, spec: {replicas: 3}}
    - {create: StatefulSet twin, spec: {replicas: 0}}
    - {create: Pod stray}
    - {patch: StatefulSet web, spec: {minReadySeconds: 100000}}
    - {patch: StatefulSet web, spec: {replicas: 0}}
    - {delete: StatefulSet web}
  pod-without-labels:
    steps:
    - {create: Pod web-0, metadata: {labels: null}}
    - create: StatefulSet web
      spec: {selector: {matchLabels: null, matchExpressions: [{key: app, operator: DoesNotExist}]}, template: {metadata: {labels: null}}}
  stale-revision:
    steps:
    - {create: StatefulSet web, spec: {replicas: 1}}
    - {patch: StatefulSet web, spec: *second}
    - {patch: StatefulSet web, spec: *first, faults: [hold controllerrevisions.apps]}
  stale-adopter:
    needs: []
    steps:
    - {create: StatefulSet web}
    - {delete: StatefulSet web, faults: [hold statefulsets.apps 4]}
    - {create: StatefulSet web}
    - {patch: Pod web-0, metadata: {ownerReferences: null}}
    - {wait: 2}
  pending-without-claim:
    needs: [persistentvolumeclaim-protection-controller]
    steps:
    - {create: StatefulSet web, spec: {replicas: 1, volumeClaimTemplates: *claims, template: {spec: {schedulerName: absent}}}}
    - {delete: PersistentVolumeClaim data-web-0}
    - {patch: Pod web-0, metadata: {labels: {sync: a}}, faults: [reject create persistentvolumeclaims]}
    - {patch: StatefulSet web, spec: {persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}}, faults: [reject update persistentvolumeclaims]}
  unreadable-revisions:
    steps:
    - {create: ControllerRevision mistyped, metadata: {labels: {app: web}}, revision: 1, data: {spec: {replicas: many}}}
    - {create: ControllerRevision unmergeable, metadata: {labels: {app: web}}, revision: 2, data: {spec: {$patch: unknown}}}
    - {create: StatefulSet web, spec: {replicas: 1}}
    - {patch: StatefulSet web, status: {currentRevision: mistyped}, rest: false}
    - {wait: 1, rest: false}
    - {patch: StatefulSet web, status: {currentRevision: null}}
