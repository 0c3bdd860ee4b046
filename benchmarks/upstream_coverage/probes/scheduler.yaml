# A node has 4 processors. decisions.py compares the plugins, so these probes aim at the requests around them.
defaults: {replaces: [kube-scheduler], nodes: 1}
templates:
  Pod:
    spec: {containers: [{name: web, image: web, resources: {requests: {cpu: 1500m}}}]}
  StorageClass: {provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}
  PersistentVolume:
    spec: {storageClassName: late, capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], csi: {driver: disk.example.com, volumeHandle: a}}
  PersistentVolumeClaim:
    spec: {storageClassName: late, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
anchors:
- &whole [{name: web, image: web, resources: {requests: {cpu: "3"}}}]
- &high {create: PriorityClass high, value: 10}
- &preemptor {create: Pod high, spec: {priorityClassName: high, containers: *whole}}
- &db {create: Pod db, spec: {volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}}
probes:
  two-victims:
    errors: true
    steps: [*high, {create: Pod a}, {create: Pod b}, *preemptor]
  victim-deleted-before-its-condition:
    steps: [*high, {create: Pod a}, {<<: *preemptor, faults: [next-step patch pods/status]}, {delete: Pod a, optional: true}]
  victim-deleted-before-its-eviction:
    steps: [*high, {create: Pod a}, {<<: *preemptor, faults: [next-step delete pods]}, {delete: Pod a, optional: true}]
  outranked-nomination:
    errors: true
    steps:
    - *high
    - {create: PriorityClass higher, value: 20}
    - {create: Pod a}
    - {<<: *preemptor, faults: [next-step delete pods]}
    - {create: Pod higher, spec: {priorityClassName: higher, containers: *whole}}
  waiting-pods:
    errors: true
    steps:
    - {create: Pod gated, spec: {schedulingGates: [{name: example.com/quota}]}}
    - {create: Pod foreign, spec: {schedulerName: other}}
    - {create: Pod a, spec: {containers: *whole}}
    - {create: Pod b, metadata: {finalizers: [example.com/hold]}}
    - {create: Pod c}
    - {patch: Pod gated, spec: {schedulingGates: null}}
    - {patch: Pod c, metadata: {labels: {app: web}}}
    - {delete: Pod b}
    - {delete: Pod c}
    - {delete: Pod a}
  deleted-while-bound:
    steps:
    - {create: Pod a, faults: [next-step create pods/binding]}
    - {delete: Pod a}
    - {create: Pod b, faults: [lose-response create pods/binding]}
    - {create: Pod c, faults: [next-step create pods/binding]}
    - {patch: Pod c, metadata: {labels: {app: web}}}
  # The informers back off after each expiry, so a probe has only one.
  missed-deletion-of-bound-pod:
    steps: [{create: Pod a}, {delete: Pod a, faults: [expire]}, {wait: 3}, {create: Pod b, spec: {containers: *whole}}]
  missed-deletion-of-waiting-pod:
    steps: [{create: Pod a, spec: {nodeSelector: {disk: ssd}}}, {delete: Pod a, faults: [expire]}, {wait: 3}, {create: Pod b}]
  deleted-nodes:
    nodes: 2
    steps:
    - {create: Pod a, spec: {nodeName: node-1}}
    - {delete: Node node-1}
    - {delete: Node node-2, faults: [expire]}
    - {wait: 3}
    - {create: Pod b}
    - {wait: 6}
  failed-eviction:
    steps: [*high, {create: Pod a}, {<<: *preemptor, faults: [forbidden patch pods/status]}]
  provisioning:
    errors: true
    steps:
    - {create: StorageClass late, provisioner: disk.example.com}
    - {create: PersistentVolumeClaim data}
    - *db
    - {delete: Pod db}
  migrated-volume:
    nodes: 2
    steps:
    - {patch: Node node-2, metadata: {labels: {topology.ebs.csi.aws.com/zone: a}}}
    - create: CSINode node-2
      metadata: {annotations: {storage.alpha.kubernetes.io/migrated-plugins: kubernetes.io/aws-ebs}}
      spec: {drivers: [{name: ebs.csi.aws.com, nodeID: node-2}]}
    - create: PersistentVolume disk
      spec:
        csi: null
        awsElasticBlockStore: {volumeID: vol-1}
        nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: failure-domain.beta.kubernetes.io/zone, operator: In, values: [a]}]}]}}
    - {create: PersistentVolumeClaim data}
    - *db
  many-nodes:
    needs: []
    steps:
    - {create: Node n-$i, repeat: 110, status: {allocatable: {cpu: "4", pods: "9"}}}
    - {create: Pod a, spec: {tolerations: [{operator: Exists}]}}
    - {create: Pod b}
  malformed-affinity:
    nodes: 2
    steps:
    - create: Pod preferring
      spec: {affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, preference: {matchExpressions: [{key: size, operator: Gt, values: [big]}]}}]}}}
    - {delete: Pod preferring}
    - {create: Pod a}
  filters-only:
    nodes: 2
    needs: [persistentvolume-binder-controller]
    flags: [--config=$probes/configurations/filters-only.yaml]
    steps:
    - {create: Node full-$i, repeat: 100}
    - {create: Pod a, spec: {automountServiceAccountToken: false}}
    - {create: Pod b, spec: {nodeSelector: {disk: ssd}}}
    - {patch: Node node-$i, repeat: 2, metadata: {labels: {topology.kubernetes.io/zone: zone-$i}}}
    - {create: PersistentVolume disk, metadata: {labels: {topology.kubernetes.io/zone: zone-2}}}
    - {create: PersistentVolumeClaim data}
    - *db
