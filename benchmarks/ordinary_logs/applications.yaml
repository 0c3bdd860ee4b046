# Applications as Helm charts usually install them, and what happens to them on a busy day. The notation and the moves that are
# not defined here are those of conformance/conform/generated/ (grammar.py and families/common.yaml).
# wrong_writes/mutations.py relies on two things: a workload has fewer than seven pods, and no pod outlives its owner.
parts:
  labels: &labels {app.kubernetes.io/name: app, app.kubernetes.io/instance: main}
  selector: &selector {matchLabels: *labels}
  metadata: &metadata {labels: {<<: *labels, app.kubernetes.io/managed-by: Helm}}
  account: &account {create ServiceAccount app: {metadata: *metadata, automountServiceAccountToken: false}}
  settings: &settings {create ConfigMap app: {metadata: *metadata, data: {app.conf: "workers = 4"}}}
  ports: &ports [{name: main, port: 80, targetPort: main}, {name: metrics, port: 9090, targetPort: metrics}]
  service: &service {create Service app: {metadata: *metadata, spec: {selector: *labels, ports: *ports}}}
  headless-service: &headless-service
    create Service peers:
      metadata: *metadata
      spec: {selector: *labels, ports: *ports, clusterIP: None, publishNotReadyAddresses: true}
  budget: &budget {create PodDisruptionBudget app: {metadata: *metadata, spec: {selector: *selector, maxUnavailable: 1}}}

  # ---- pods
  image: !one ["example.com/app:1.0", "example.com/app:1.1", "example.com/app:1.2", "example.com/app:2.0"]
  mounts: [{name: settings, mountPath: /etc/app}]
  process:
    name: app
    image: !use image
    env:
    - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
    - {name: LOG_LEVEL, value: !one [info, info, debug]}
    resources: {requests: {cpu: !one [50m, 100m, 250m], memory: 128Mi}, limits: {memory: 256Mi}}
    securityContext: {allowPrivilegeEscalation: false, runAsNonRoot: true, capabilities: {drop: [ALL]}}
    volumeMounts: !use mounts
  server:
    +: !use process
    ports: [{name: main, containerPort: 8080}]
    readinessProbe: {httpGet: {path: /ready, port: main}, initialDelaySeconds: !one [1, 3]}
    livenessProbe: {tcpSocket: {port: main}, periodSeconds: 20}
  exporter: {name: metrics, image: "example.com/exporter:0.9", ports: [{name: metrics, containerPort: 9090}]}
  containers: {containers: [!use server, !use exporter]}
  spreading: !one
  - affinity:
      podAntiAffinity:
        preferredDuringSchedulingIgnoredDuringExecution:
        - {weight: 1, podAffinityTerm: {labelSelector: *selector, topologyKey: kubernetes.io/hostname}}
  - topologySpreadConstraints:
    - {maxSkew: 1, labelSelector: *selector, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway}
  - {}
  pod-fields: !use spreading
  template:
    metadata: *metadata
    spec:
      serviceAccountName: app
      securityContext: {fsGroup: 1001, seccompProfile: {type: RuntimeDefault}}
      initContainers/30: [{name: prepare, image: "example.com/tools:3"}]
      volumes: [{name: settings, configMap: {name: app}}]
      +containers: !use containers
      +fields: !use pod-fields

  # ---- moves
  install: {create $kind app: {metadata: *metadata, spec: {selector: *selector, template: !use template, +: !use workload}}}
  upgrade: {patch $kind $any: {spec: {template: {spec: !use containers}}}}
  reconfigure: {patch $kind $any: {spec: {template: {metadata: {annotations: {checksum/config: !one [a1, b2, c3]}}}}}}
  scale: {patch $kind $any: {spec: {replicas: !use replicas}}}

families:
  web:
    replaces: []
    kind: Deployment
    weight: 3
    setup: objects
    parts:
      objects: [*account, *settings, *service, *budget]
      replicas: !one [1, 2, 3, 4]
      workload:
        replicas: !use replicas
        revisionHistoryLimit/50: 3
        minReadySeconds/30: 5
        strategy/50: !one [{rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}, {type: Recreate}]
    first: [install]
    moves: &serving {upgrade: 2, reconfigure: 1, scale: 3, delete-pod: 2, evict-pod: 2, make-unready: 1, make-ready: 12, wait: 8}

  database:
    replaces: []
    kind: StatefulSet
    weight: 2
    setup: objects
    parts:
      objects:
      - create StorageClass standard: {provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}
      - *account
      - *settings
      - *service
      - *headless-service
      - *budget
      storage: &storage {storageClassName: standard, accessModes: [ReadWriteOnce]}
      add-volume:
        create PersistentVolume $new: {spec: {<<: *storage, capacity: {storage: 8Gi}, nfs: {server: example.com, path: /data}}}
      mounts: [{name: settings, mountPath: /etc/app}, {name: data, mountPath: /data}]
      replicas: !one [1, 2, 3, 4]
      workload:
        replicas: 1
        serviceName: peers
        podManagementPolicy/50: Parallel
        volumeClaimTemplates: [{metadata: {name: data}, spec: {<<: *storage, resources: {requests: {storage: 8Gi}}}}]
    first: [add-volume, add-volume, add-volume, add-volume, install]
    moves: *serving

  agent:
    replaces: []
    kind: DaemonSet
    setup: objects
    parts:
      objects: [*account, *settings, *service]
      pod-fields: {tolerations: [{operator: Exists, effect: NoSchedule}], priorityClassName/50: system-node-critical}
      workload: {updateStrategy/50: {rollingUpdate: {maxUnavailable: 2}}}
    first: [install]
    moves: {upgrade: 2, reconfigure: 1, delete-pod: 2, make-unready: 1, make-ready: 12, wait: 12}

  batch:
    replaces: []
    setup: objects
    parts:
      objects: [*account, *settings]
      containers: {containers: [!use process]}
      pod-fields: {restartPolicy: !one [Never, OnFailure]}
      schedule:
        create CronJob backup:
          metadata: *metadata
          spec: {schedule: "* * * * *", concurrencyPolicy: Forbid, jobTemplate: {spec: {template: !use template}}}
      run-job:
        create Job $new:
          metadata: *metadata
          spec: {template: !use template, ttlSecondsAfterFinished: 60, +/40: {completions: 3, parallelism: 2}}
    first: [schedule]
    moves: {run-job: 1, wait: 3}

  nodes:
    replaces: [node-lifecycle-controller]  # With this, a lost node stays in the API until it is deleted.
    parts:
      node-labels: {topology.kubernetes.io/zone: !one [a, b, c]}
      delete-node: {delete Node $lost: {}}
    first: []
    moves: {cordon: 3, uncordon: 30, add-node: 3, lose-node: 2, revive-node: 2, delete-node: 2, wait: 6}
