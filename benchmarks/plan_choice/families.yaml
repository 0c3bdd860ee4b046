# The families of the candidates, in the notation of conformance/conform/generated/grammar.py. Each is `like` a family of
# `conform --generate` and has its parts. Those families cannot change, since users pin their seeds.
#
# A part that is a list is a *batch*: its moves follow each other at once, except where it has `rest`. So pods compete in one cycle
# of the scheduler, and an object changes while its controller is at work. Timers are long or zero, so that pace decides nothing.
parts:
  # ---- batches
  burst: [create-pod, create-pod, create-pod]
  release: [close, rest, create-pod, create-pod, create-pod, rest, open]
  close: {patch Node node-1: {spec: {unschedulable: true}}}
  open: {patch Node node-1: {spec: {unschedulable: null}}}
  replace-pod: [lose-pod, create-pod]
  replace-node: [lose-any-node, rest, revive-node, rest, create-pod]
  lose-any-node: {lose-node Node $ready: {}}
  label-nodes: [label-node-1, label-node-2, label-node-3]
  label-node-1: {patch Node node-1: {metadata: {labels: {topology.kubernetes.io/zone: a, disk: ssd, cores: "8"}}}}
  label-node-2: {patch Node node-2: {metadata: {labels: {topology.kubernetes.io/zone: b, disk: hdd}}}}
  label-node-3: {patch Node node-3: {metadata: {labels: {topology.kubernetes.io/zone/70: a, disk: hdd}}}}
  scale-twice: [scale, scale]
  roll-out-twice: [roll-out, roll-out]
  roll-out-and-scale: [roll-out, scale]
  roll-out-and-change: [roll-out, change]
  scale-and-delete: [scale, delete]
  recreate: [delete, create]

  # ---- pods
  metadata: {annotations/15: {example.com/note: a}, labels/15: {team: a}, finalizers/5: [example.com/hold]}
  min-ready: 3600
  finish-pod: {patch Pod $running: {metadata: {annotations: {kubeproof.io/behavior: !one [succeeds, fails]}}}}
  delete-unbound-pod: {delete Pod $unbound: {}}
  annotate-pod: {patch Pod $bound: {metadata: {annotations: {example.com/note: !one [a, b]}}}}
  create-foreign-pod:
    create Pod $new: {metadata: {labels: !use labels}, spec: {+: !use pod-spec, nodeName: node-1, schedulerName/60: other}}
  lasting: {restartPolicy: Never, terminationGracePeriodSeconds: 100000}
  lasting-image: !one [app, app, app, stays, stays, pending]

  # ---- templates that gain and lose fields. Each shape removes those of the other.
  first-shape:
    metadata: {labels: {app: web, track: first, version: null}, annotations: {example.com/first: a, example.com/second: null}}
    spec: {containers: [{name: app, image: !use image, args: [first]}], enableServiceLinks: false, hostAliases: null}
  second-shape:
    metadata: {labels: {track: null, version: v2}, annotations: {example.com/first: null, example.com/second: b}}
    spec:
      containers: [{name: app, image: !use next-image, env: [{name: MODE, value: second}]}, {name: helper, image: app}]
      enableServiceLinks: null
      hostAliases: [{ip: 192.0.2.1, hostnames: [peer]}]
  next-image: "app:2"
  # Such a pod stays terminating after its deletion, and its finalizer keeps it after its end.
  lingering-shape:
    +: !use first-shape
    metadata: {finalizers: [example.com/hold]}
    spec: !use staying-containers
  passing-shape: {+: !use second-shape, metadata: {finalizers: null}, spec: {terminationGracePeriodSeconds: null}}
  reshape: {patch $kind $any: {spec: {template: !use second-shape}}}
  restore-shape: {patch $kind $any: {spec: {template: !use first-shape}}}
  grow-and-reshape: {patch $kind $any: {spec: {replicas: !one [4, 5], template: !use passing-shape}}}
  shrink-and-restore: {patch $kind $any: {spec: {replicas: !one [1, 2], template: !use first-shape}}}
  leave-pods: [end-pod, delete-bound-pod]
  # Each of these amounts is already exceeded, so the quota refuses whatever a controller creates next, except for pods.
  refuse-dependents:
    create ResourceQuota dependents:
      spec: {hard: {count/replicasets.apps: "0", count/controllerrevisions.apps: "0", count/jobs.batch: "0", persistentvolumeclaims: "0"}}

  # ---- resources. A node has 4 processors, 16 GiB of memory and 100 GiB of local storage.
  cpu: {cpu: !one ["1", "1", "2", "2", "2", "3", 1500m, "2.5", 2001m]}
  memory: {memory: !one [4Gi, 4Gi, 8Gi, 8Gi, 12Gi, 8193Mi, 8500M, "4294967296", 9e9]}
  storage: {ephemeral-storage: !one [25Gi, 50Gi, 50Gi, 75Gi]}
  device: {example.com/device: !one ["1", "1", "2", "2", "3"]}
  huge-pages: {hugepages-2Mi: !one [2Mi, 4Mi, 4Mi, 6Mi], memory: 1Mi}
  add-devices:
    patch Node $any:
      status: {capacity: &devices {example.com/device: "4", hugepages-2Mi: 8Mi}, allocatable: *devices}
  add-runtime: {create RuntimeClass sandbox: {handler: sandbox, overhead: {podFixed: {cpu: "1", memory: 4Gi}}}}
  demand: !one [{requests: !use amount}, {requests: !use amount}, {limits: !use amount}]
  main: {name: app, image: !use lasting-image, resources: !use demand}
  light: {name: app, image: !use lasting-image, resources/40: !use demand}
  init: {name: init, image: done, resources: !use demand}
  sidecar: {name: sidecar, image: app, restartPolicy: Always, resources: !use demand}
  consumers: !one
  - {containers: [!use main]}
  - {containers: [!use main]}
  - {containers: [!use main]}
  - {containers: [!use light, {name: second, image: app, resources: !use demand}]}
  - {containers: [!use light], initContainers: [!use init]}
  - {containers: [!use light], initContainers: [!use init, {name: second, image: done, resources: !use demand}]}
  - {containers: [!use light], initContainers: [!use sidecar]}
  - {containers: [!use light], initContainers: !one [[!use sidecar, !use init], [!use init, !use sidecar]]}
  resize-node: {patch Node $any: {status: {allocatable: !use supply}}}
  resize-pod: {apply Pod $running: {subresource: resize, spec: {containers: [{name: app, resources: {requests: {cpu: 500m}}}]}}}

  # ---- priorities
  priorities: [add-lowest, add-low, add-high, add-polite]
  add-lowest: {create PriorityClass lowest: {value: -10}}
  add-low: {create PriorityClass low: {value: 10}}
  add-high: {create PriorityClass high: {value: 1000}}
  add-polite: {create PriorityClass polite: {value: 1000, preemptionPolicy: Never}}
  create-urgent-pod:
    create Pod $new: {metadata: {labels: !use labels}, spec: {+: !use pod-spec, priorityClassName: !one [high, high, high, low, polite]}}
  urgent-burst: [create-urgent-pod, create-urgent-pod]
  protect: {create PodDisruptionBudget web: {spec: {minAvailable: !one [1, 2], selector: {matchLabels: {app: web}}}}}

  # ---- what pods ask of nodes
  expression: !one
  - {key: disk, operator: !one [In, NotIn], values: !one [[ssd], [hdd], [hdd, ssd]]}
  - {key: !one [disk, cores, gpu], operator: !one [Exists, DoesNotExist]}
  - {key: !one [cores, cores, cores, disk], operator: !one [Gt, Lt], values: [!one ["4", "8", "16"]]}
  - {key: gpu, operator: !one [In, NotIn], values: [""]}
  node-term: !one
  - {matchExpressions: [!use expression]}
  - {matchExpressions: [!use expression]}
  - {matchExpressions: [!use expression, !use expression]}
  - {matchExpressions/40: [!use expression], matchFields: [{key: metadata.name, operator: !one [In, NotIn], values: [!use node-name]}]}
  - !one [{}, {matchExpressions: [!use expression]}]
  any-toleration:
    +: !one
    - {key: !one [a, b], operator: Exists}
    - {key: !one [a, b], operator/50: Equal, value/80: !one [x, x, y]}
    - !one [{operator: Exists}, {key: node.kubernetes.io/unschedulable, operator: Exists}]
    effect/60: !one [NoSchedule, NoSchedule, NoExecute, PreferNoSchedule]
  pin: {nodeSelector/50: {kubernetes.io/hostname: !use node-name}}
  peers: !one
  - {matchLabels: {app: !one [web, web, db]}}
  - {matchLabels: {app: !one [web, web, db], version/30: v1}}
  - {matchExpressions: [!one [{key: app, operator: !one [In, NotIn], values: [web]}, {key: version, operator: !one [Exists, DoesNotExist]}]]}
  peer-term:
    topologyKey: !one [kubernetes.io/hostname, topology.kubernetes.io/zone]
    labelSelector/95: !use peers
    +keys/10: !one [{matchLabelKeys: [version]}, {mismatchLabelKeys: [version]}]
    namespaces/15: !one [[team], [default, team]]
  peer-terms: !one
  - {requiredDuringSchedulingIgnoredDuringExecution: !some {+: !use peer-term}}
  - {requiredDuringSchedulingIgnoredDuringExecution: !some {+: !use peer-term}}
  - {requiredDuringSchedulingIgnoredDuringExecution: !some {+: !use peer-term}}
  - {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: !use peer-term}]}
  constraint:
    topologyKey: !one [kubernetes.io/hostname, topology.kubernetes.io/zone]
    labelSelector: !one [{matchLabels: {app: web}}, {matchLabels: {app: web}}, !use peers]
    maxSkew: !one [1, 1, 1, 2]
    whenUnsatisfiable: !one [DoNotSchedule, DoNotSchedule, DoNotSchedule, DoNotSchedule, ScheduleAnyway]
    minDomains/25: !one [2, 3]
    nodeTaintsPolicy/25: Honor
    matchLabelKeys/15: [version]
  add-team: {create Namespace team: {}}
  port: {containerPort: !one [80, 81], hostPort/90: !one [80, 80, 80, 81], protocol/25: !one [UDP, SCTP], hostIP/35: !one [192.0.2.1, 192.0.2.2, 0.0.0.0]}

  # ---- volumes
  disk: {capacity: {storage: !one [1Gi, 2Gi]}, hostPath: {path: /data}}
  add-disk: {create PersistentVolume $new: {spec: {+: !use disk, accessModes: [ReadWriteOnce]}}}
  add-disks: [add-disk, add-disk, add-disk, add-disk]
  create-class: {create StorageClass local: {provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}}

families:
  # ---- the scheduler
  processors: &resources
    title: Pods compete for processors, by requests of each sort of container, while pods and nodes come, change and go.
    like: node-filters
    nodes: [1]
    weight: 3
    parts: &resource-parts
      amount: !use cpu
      supply: {cpu: !one ["2", "4", "6", 3999m]}
      pod-spec:
        +: !use lasting
        +consumers: !one [!use consumers, !use consumers, !use consumers, !use consumers, {containers: [{name: app, image: app}], resources/70: {requests: !use amount}}]
        runtimeClassName/20: sandbox
      prepare: [add-runtime, add-devices]
    first: [prepare, create-pod]
    moves: &resource-moves {create-pod: 8, burst: 3, release: 2, delete-bound-pod: 5, delete-unbound-pod: 1, finish-pod: 4, end-termination: 8,
                            replace-pod: 1, annotate-pod: 1, create-foreign-pod: 2, resize-node: 2, resize-pod: 1, replace-node: 1}

  memory:
    <<: *resources
    title: Pods compete for memory and local storage, while pods and nodes come, change and go.
    weight: 1
    parts:
      <<: *resource-parts
      amount: !one [!use memory, !use memory, !use storage]
      supply: !one [{memory: !one [8Gi, 24Gi]}, {ephemeral-storage: !one [50Gi, 150Gi]}]

  extended-resources:
    <<: *resources
    title: Pods compete for devices and huge pages, while pods and nodes come, change and go.
    weight: 2
    parts:
      <<: *resource-parts
      amount: !one [!use device, !use device, !use device, !use huge-pages]
      demand: {limits: !use amount}
      supply: {example.com/device: !one ["0", "2", "3", "4"]}
      pod-spec: {+: !use lasting, +consumers: !use consumers}
      prepare: [create-pod, rest, add-devices]

  pod-limits:
    <<: *resources
    title: Pods wait for a node that may have a further pod, or for a new node.
    weight: 1
    parts:
      supply: {pods: !one ["1", "2", "3", "4"]}
      amount: !use cpu
      pod-spec: {+: !use lasting, containers: [!use light]}
    first: [resize-node, burst]
    moves: {<<: *resource-moves, add-node: 1, lose-node: 4, resize-node: 4}

  rare-resources:
    <<: *resources
    title: One pod takes so much local storage and so many huge pages that others wait for each.
    weight: 1
    parts:
      take-both: {create Pod $new: {spec: {containers: [{name: app, image: app, resources: {limits: {ephemeral-storage: 75Gi, hugepages-2Mi: 6Mi, memory: 1Mi}}}]}}}
      ask-for-storage: {create Pod $new: {spec: {containers: [{name: app, image: app, resources: {limits: !use storage}}]}}}
      ask-for-pages: {create Pod $new: {spec: {containers: [{name: app, image: app, resources: {limits: !use huge-pages}}]}}}
      ask: [ask-for-storage, ask-for-pages]
    first: [add-devices, take-both, ask]
    moves: {ask: 3, delete-bound-pod: 2}

  host-ports:
    <<: *resources
    title: Pods compete for host ports, with each protocol and address.
    weight: 1
    parts:
      pod-spec:
        +: !use lasting
        +ports: !one
        - &with-ports {containers: [{name: app, image: !use lasting-image, ports: !some {+: !use port}}]}
        - *with-ports
        - {containers: [{name: app, image: app}, {name: second, image: app, ports: [!use port]}], hostNetwork/50: true}
        - {containers: [{name: app, image: app}], initContainers: [{name: init, image: app, restartPolicy/60: Always, ports: [!use port]}]}
    first: [create-pod]
    moves: {create-pod: 8, burst: 4, release: 2, delete-bound-pod: 4, finish-pod: 3, end-termination: 8, create-foreign-pod: 1, replace-node: 1}

  node-affinities:
    <<: *resources
    title: Pods select nodes with each operator, while the labels of nodes change.
    weight: 1
    parts:
      image: app
      containers: !use plain-containers
      node-labels: {disk/70: !one [ssd, hdd], cores/70: !one ["4", "16"], gpu/70: ""}
      pod-fields:
        nodeSelector/25: {disk: !one [ssd, hdd], +/40: !one [{cores: "8"}, {gpu: ""}]}
        affinity/85:
          nodeAffinity:
            requiredDuringSchedulingIgnoredDuringExecution/90: {nodeSelectorTerms: !some {+: !use node-term}}
            preferredDuringSchedulingIgnoredDuringExecution/15: [{weight: 100, preference: !use node-term}]
        schedulingGates/10: [{name: example.com/gate}]
        schedulerName/5: other
      many: [burst, burst]
    first: [label-node-1, many]
    moves: {many: 4, burst: 2, relabel-node: 6, ungate: 3, narrow: 1, add-node: 1, lose-node: 2}

  tolerations:
    <<: *resources
    title: Pods tolerate taints and cordons in each way, while these come and go.
    weight: 2
    parts:
      image: app
      containers: !use plain-containers
      taint: {key: !one [a, a, b], value/60: x, effect: !one [NoSchedule, NoSchedule, NoExecute, PreferNoSchedule]}
      pod-fields: {tolerations/90: !some {+: !use any-toleration}}
      many: [burst, burst]
    first: [taint-node, many]
    moves: {many: 4, burst: 2, taint-node: 5, untaint-node: 1, cordon: 2, uncordon: 4, tolerate: 2}

  pod-affinities: &peers
    title: Pods attract and repel each other by node and by zone, also when they are released at once.
    like: node-filters
    nodes: [1, 2, 2, 3]
    weight: 3
    parts:
      pod-metadata: {namespace/10: team}
      pod-spec:
        +: !use lasting
        +pin: !use pin
        containers: [{name: app, image: !use lasting-image}]
        affinity/80: !one [{podAntiAffinity: !use peer-terms}, {podAffinity: !use peer-terms, podAntiAffinity/20: !use peer-terms}]
      prepare: [label-nodes, add-team]
    first: [prepare]
    moves: &peer-moves {create-pod: 6, burst: 5, release: 3, delete-bound-pod: 4, finish-pod: 2, end-termination: 6, relabel-pod: 3,
                        relabel-node: 1, create-foreign-pod: 1, lose-node: 1, revive-node: 2}

  topology-spread:
    <<: *peers
    title: Pods spread over nodes and zones, of which some are closed, also when they are released at once.
    nodes: [2, 2, 3]
    weight: 2
    parts:
      pod-metadata: {namespace/5: team}
      pod-spec:
        +: !use lasting
        containers: [{name: app, image: !use lasting-image}]
        topologySpreadConstraints/90: !some {+: !use constraint}
        nodeSelector/15: {disk: ssd}
      taint: {key: a, effect: NoSchedule}
      block-node: !one [!use cordon, !use taint-node]
      prepare: [label-nodes, add-team, block-node]
    moves: {<<: *peer-moves, block-node: 2, uncordon: 1, untaint-node: 1, add-node: 1}

  preemptions: &preemptions
    title: Urgent pods preempt others for each resource, alone and at once.
    like: node-filters
    nodes: [1, 1, 2]
    weight: 3
    parts:
      amount: !one [!use cpu, !use cpu, !use memory, !use device, !use device]
      demand: {limits: !use amount}
      pod-spec:
        +: !use lasting
        +consumers: !one [{containers: [!use main]}, {containers: [!use main]}, !use consumers]
        priorityClassName/60: !one [low, low, lowest]
      prepare: [priorities, add-devices]
    first: [prepare, burst]
    moves: {create-pod: 3, burst: 3, create-urgent-pod: 10, urgent-burst: 2, delete-bound-pod: 3, delete-unbound-pod: 2, end-termination: 8,
            protect: 1, cordon: 1, uncordon: 4}

  preemptions-by-constraints:
    <<: *preemptions
    title: Urgent pods preempt others for ports, affinities and spreads, but not where they could not run anyway.
    weight: 2
    parts:
      pod-spec:
        +: !use lasting
        containers: [{name: app, image: !use lasting-image, ports/40: [{containerPort: 80, hostPort: 80}], resources/30: {requests: {cpu: "3"}}}]
        +/60: !one
        - {affinity: {podAntiAffinity: !use peer-terms}}
        - {affinity: {podAntiAffinity: !use peer-terms}}
        - {affinity: {podAffinity: !use peer-terms}}
        - {topologySpreadConstraints: [!use constraint]}
        - {nodeSelector: {disk: !one [ssd, hdd]}}
        priorityClassName/40: low
      prepare: [priorities, label-nodes]

  futile-preemptions:
    title: An urgent pod spares a node on which its victims would free too little, and another preempts for the number of pods.
    like: node-filters
    nodes: [2]
    weight: 1
    parts:
      large: {containers: [{name: app, image: app, resources: {requests: {cpu: "3", memory: 12Gi}}}]}
      small: {containers: [{name: app, image: app, resources: {requests: {cpu: 500m, memory: 1Gi}}}]}
      plain: {containers: [{name: app, image: app}]}
      place-important: {create Pod important: {spec: {+: !use large, nodeName: node-1, priorityClassName: high}}}
      place-small: {create Pod small: {spec: {+: !use small, nodeName: node-1}}}
      place-large: {create Pod large: {spec: {+: !use large, nodeName: node-2}}}
      claim-resources: {create Pod urgent: {spec: {+: !use large, priorityClassName: high}}}
      limit-pods: {patch Node node-1: {status: {allocatable: {pods: "2"}}}}
      wait-for-place: {create Pod $new: {spec: {+: !use plain, nodeSelector: {kubernetes.io/hostname: node-1}}}}
      claim-place: {create Pod $new: {spec: {+: !use plain, nodeSelector: {kubernetes.io/hostname: node-1}, priorityClassName: high}}}
      prepare: [add-high, rest, place-important, place-small, place-large, limit-pods]
    first: [prepare, wait-for-place, claim-resources, claim-place]
    moves: {wait-for-place: 2, claim-place: 2, delete-bound-pod: 3}

  queues:
    title: Pods of different priority that may not preempt wait for the same place, on nodes that have their images.
    like: node-filters
    nodes: [1]
    weight: 1
    parts:
      amount: {cpu: !one ["3", "2.5", 2001m]}
      main: {name: app, image: !one ["app:1", "app:1", "app:2"], resources: !use demand}
      pod-spec: {+: !use lasting, containers: [!use main]}
      add-modest: {create PriorityClass modest: {value: 10, preemptionPolicy: Never}}
      create-modest-pod: {create Pod $new: {spec: {+: !use pod-spec, priorityClassName: modest}}}
      create-polite-pod: {create Pod $new: {spec: {+: !use pod-spec, priorityClassName: polite}}}
      report-images: {patch Node $any: {status: {images: [{names: ["app:1"], sizeBytes: !one [50000000, 900000000]}]}}}
      prepare: [add-modest, add-polite, report-images, close]
      compete: [create-modest-pod, create-polite-pod]
    first: [prepare, compete, open]
    moves: {compete: 3, create-pod: 1, delete-bound-pod: 3, finish-pod: 2, report-images: 1}

  waiting-claims:
    title: Some pods of a StatefulSet wait for claims that no volume fits, while the others run.
    like: stateful-set
    replaces: [kube-scheduler]
    weight: 1
    parts:
      image: app
      container: {resources: {requests: {cpu: !one [100m, "1"]}}}
      fixed:
        +: !use selected-template
        podManagementPolicy: Parallel
        volumeClaimTemplates: [{metadata: {name: data}, spec: !use plain-claim}]
      mutable: {replicas: !one [2, 3]}
      metadata: {}
      large-claim: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 5Gi}}}}
      block: !one [{create PersistentVolumeClaim data-web-0: !use large-claim}, {create PersistentVolumeClaim data-web-1: !use large-claim}]
      prepare: [add-disk, add-disk, block]
    first: [prepare, create]
    moves: {scale: 3, delete-pod: 2, add-disk: 1}

  local-volumes:
    title: Pods wait for claims, which wait for them, and for nodes that reach their volumes.
    like: volumes
    replaces: [kube-scheduler]
    nodes: [1, 2]
    weight: 1
    parts:
      containers: !use plain-containers
      claim-name: !one [claim-1, claim-2, claim-3]
      access-mode: !one [ReadWriteOnce, ReadWriteOnce, ReadWriteOncePod]
      claim-spec: {accessModes: [!use access-mode], resources: {requests: {storage: !one [1Gi, 1Gi, 2Gi]}}, storageClassName: local}
      create-volume:
        create PersistentVolume $new:
          spec:
            +: !use disk
            accessModes: [!use access-mode]
            storageClassName: local
            nodeAffinity/70: {required: {nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: In, values: [!one [ssd, hdd]]}]}]}}
      pod-fields: {volumes: [{name: data, persistentVolumeClaim: {claimName: !use claim-name}}], +: !use pin}
      prepare: [label-nodes, create-class, rest, create-volume, create-volume, create-claim, create-claim]
    first: [prepare, create-pod]
    moves: {create-pod: 6, burst: 2, create-volume: 3, create-claim: 2, delete-bound-pod: 3, delete-claim: 1, relabel-node: 2}

  # ---- workloads
  rollouts:
    title: A Deployment rolls out with each strategy, and is scaled, paused and changed meanwhile.
    like: deployment
    weight: 3
    parts:
      replicas: !one [2, 3, 3, 4, 5]
      scale: {patch $kind $any: {spec: {replicas: !one [0, 1, 2, 3, 5, 7]}}}
      image: !one ["app:1", "app:1", "app:2", "app:2", "app:3", "unready:1", "unready:2", "pending:1"]
      mutable:
        replicas: !use replicas
        strategy/85: !one
        - {type: Recreate, rollingUpdate: null}
        - {type: RollingUpdate, rollingUpdate: {maxSurge: !one [0, 1, 2, 30%], maxUnavailable: !one [1, 2, 10%, 50%, 100%]}}
        - {type: RollingUpdate, rollingUpdate: {maxSurge: !one [1, 2, 30%, 100%], maxUnavailable: 0}}
        minReadySeconds/15: !use min-ready
        revisionHistoryLimit/40: !use history
        paused/5: true
      pause: {patch Deployment $any: {spec: {paused: true}}}
      restart: {patch $kind $any: {spec: {template: {metadata: {annotations: {kubectl.kubernetes.io/restartedAt: !one [a, b]}}}}}}
    moves: {create: 40, change: 5, scale: 6, roll-out: 9, roll-out-and-scale: 2, roll-out-twice: 1, restart: 1, pause: 2, resume: 5, delete: 1,
            delete-replica-set: 1, delete-pod: 1, end-pod: 2, end-termination: 5, make-unready: 2, make-ready: 4, free: 9,
            grow-and-reshape: 2, shrink-and-restore: 2, reshape: 2, refuse-dependents: 1}

  reshaped-rollouts:
    title: A Deployment changes its size and the fields of its template at once, beside pods that stay, and is refused a ReplicaSet.
    like: deployment
    weight: 2
    parts:
      image: "unready:1"
      metadata: {}
      fixed: {selector: {matchLabels: {app: web}}, template: !use lingering-shape}
      mutable: {replicas: 3, strategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 1}}}
      shrink-and-restore: {patch Deployment $any: {spec: {replicas: 3, template: !use first-shape}}}
      lose-ready-pod: {lose-pod Pod $ready: {}}
      delete-replica-set: {delete ReplicaSet $any: {}}
      roll-out: {patch Deployment $any: {spec: {template: {spec: {containers: [{name: app, image: "app:3"}]}}}}}
    first: [create, leave-pods, grow-and-reshape, shrink-and-restore, lose-ready-pod, delete-replica-set, refuse-dependents, roll-out]
    moves: {scale: 2, reshape: 1, end-termination: 3, free-pod: 3}

  replica-counts: &replica-counts
    title: A ReplicaSet adopts, releases, replaces and removes pods in each state.
    like: replica-set
    moves: {create: 20, change: 2, scale: 6, scale-twice: 1, scale-and-delete: 1, roll-out: 2, delete: 1, recreate: 1, create-pod: 3, delete-pod: 2,
            end-pod: 2, end-termination: 3, make-unready: 3, make-ready: 2, relabel-pod: 3, release-pod: 1, set-deletion-cost: 2, free: 9,
            lose-node: 1, grow-and-reshape: 2, shrink-and-restore: 2}

  replication-counts:
    <<: *replica-counts
    title: A ReplicationController adopts, releases, replaces and removes pods in each state.
    like: replication-controller

  reshaped-replicas: &reshaped-replicas
    title: A ReplicaSet changes its size and the fields of its template at once, beside pods that have ended or are terminating.
    like: replica-set
    nodes: [1]
    weight: 1
    parts: &reshaped-parts
      image: app
      metadata: {}
      fixed: {selector: {matchLabels: {app: web}}, template: !use lingering-shape}
      mutable: {replicas: 3}
    first: [create, leave-pods, grow-and-reshape, shrink-and-restore]
    moves: {scale: 2, reshape: 1, end-termination: 3, free-pod: 3}

  reshaped-replications:
    <<: *reshaped-replicas
    title: A ReplicationController changes its size and the fields of its template at once, beside pods that stay.
    like: replication-controller
    parts: {<<: *reshaped-parts, fixed: {selector: {app: web}, template: !use lingering-shape}}

  reshaped-ordinals:
    <<: *reshaped-replicas
    title: A parallel StatefulSet grows, updates and shrinks beside pods that have ended or are terminating.
    like: stateful-set
    parts:
      <<: *reshaped-parts
      mutable: {replicas: 3, podManagementPolicy: Parallel}
      end-pod: {patch Pod web-0: {status: {phase: !one [Failed, Succeeded], conditions: [{type: Ready, status: "False"}]}}}
      delete-bound-pod: {delete Pod web-1: {}}

  partitions:
    title: Below its partition, a StatefulSet restores pods with the fields of the old template. A quota then refuses its dependents.
    like: stateful-set
    weight: 1
    parts:
      image: app
      metadata: {}
      fixed: {selector: {matchLabels: {app: web}}, template: !use first-shape, volumeClaimTemplates: [{metadata: {name: data}, spec: !use plain-claim}]}
      mutable: {replicas: 2, updateStrategy: {rollingUpdate: {partition: 1}}}
      lose-first: {lose-pod Pod web-0: {}}
      delete-last-claim: {delete PersistentVolumeClaim data-web-1: {}}
      finish: {patch StatefulSet $any: {spec: {replicas: 3, updateStrategy: {rollingUpdate: {partition: 0}}}}}
      roll-out: {patch StatefulSet $any: {spec: {replicas: 2, template: {spec: {containers: [{name: app, image: "app:3"}]}}}}}
      prepare: [add-disk, add-disk]
    first: [prepare, create, reshape, lose-first, delete-revision, delete-last-claim, refuse-dependents, finish, roll-out]
    moves: {scale: 2, lose-first: 1, restore-shape: 1}

  stateful-updates: &stateful-updates
    title: A StatefulSet scales and updates with each policy, while its pods fail and recover.
    like: stateful-set
    weight: 4
    parts:
      replicas: !one [2, 3, 3]
      image: !one ["app:1", "app:1", "app:2", "app:2", "app:3", "app:3", "unready:1", "pending:1"]
      fixed: {+: !use selected-template, serviceName/50: web, podManagementPolicy/40: Parallel}
      mutable:
        replicas: !use replicas
        updateStrategy/50: !one
        - {type: OnDelete, rollingUpdate: null}
        - {type: RollingUpdate, rollingUpdate: {partition: !one [0, 1, 2, 5]}}
        - {type: RollingUpdate, rollingUpdate: {partition: !one [1, 2]}}
        minReadySeconds/15: !use min-ready
        revisionHistoryLimit/30: !use history
        ordinals/15: {start: !one [1, 3]}
      make-two-unready: [make-unready, make-unready]
    moves: {create: 40, change: 5, scale: 7, roll-out: 7, roll-out-and-scale: 2, scale-twice: 1, delete: 1, delete-revision: 1, delete-pod: 4,
            end-pod: 3, end-termination: 6, make-unready: 2, make-two-unready: 2, make-ready: 4, relabel-pod: 1, release-pod: 1, free: 9,
            grow-and-reshape: 2, shrink-and-restore: 2, reshape: 2, refuse-dependents: 1}

  stateful-shrinking:
    <<: *stateful-updates
    title: An ordered StatefulSet is scaled down while some of its pods are not ready.
    weight: 2
    parts:
      image: app
      fixed: !use selected-template
      mutable: {replicas: !one [2, 3]}
      shrink: {patch $kind $any: {spec: {replicas: !one [0, 0, 1]}}}
      make-two-unready: [make-unready, make-unready]
    first: [create, make-two-unready, shrink]
    moves: {make-ready: 5, make-two-unready: 2, shrink: 2, scale: 2, delete-pod: 1, end-termination: 4}

  stateful-storage:
    <<: *stateful-updates
    title: A StatefulSet creates, keeps and deletes the claims of its pods by its policy.
    weight: 1
    parts:
      image: app
      replicas: !one [1, 2]
      scale: {patch $kind $any: {spec: {replicas: !one [0, 1, 2, 3]}}}
      fixed:
        +: !use selected-template
        podManagementPolicy/50: Parallel
        volumeClaimTemplates: [{metadata: {name: data, labels/30: {tier: a}}, spec: !use plain-claim}]
      mutable:
        replicas: !use replicas
        persistentVolumeClaimRetentionPolicy/85: {whenDeleted: !one [Retain, Delete], whenScaled: !one [Retain, Delete]}
    first: [add-disks, create]
    moves: {create: 40, change: 5, scale: 6, delete: 2, free: 9, delete-pod: 2, end-termination: 6}

  daemons:
    title: A DaemonSet updates with each strategy, while nodes come, change and go.
    like: daemon-set
    weight: 3
    parts:
      image: !one ["app:1", "app:1", "app:2", "app:2", "app:3", "unready:1", "unready:2", "pending:1"]
      taint: {key: !one [a, b], value/20: x, effect: !one [NoSchedule, NoExecute, PreferNoSchedule]}
      pod-fields:
        nodeSelector/20: {disk: !one [ssd, hdd]}
        affinity/20: !one [null, !use node-affinity]
        tolerations/30: [!use any-toleration]
    first: [label-nodes, create]
    moves: {create: 40, change: 5, roll-out: 10, roll-out-and-change: 1, delete: 1, delete-revision: 1, delete-pod: 2, end-pod: 3,
            end-termination: 6, make-unready: 3, make-ready: 3, relabel-pod: 1, cordon: 1, taint-node: 3, untaint-node: 3, relabel-node: 3,
            add-node: 2, lose-node: 2, revive-node: 2, free: 9, reshape: 3, restore-shape: 3, refuse-dependents: 1}

  reshaped-daemons:
    title: A DaemonSet changes its strategy and the fields of its template at once, beside pods that stay, and is refused a revision.
    like: daemon-set
    nodes: [4]
    weight: 1
    parts:
      <<: *reshaped-parts
      mutable: {}
      hasten-and-reshape:
        patch DaemonSet $any: {spec: {updateStrategy: {rollingUpdate: {maxUnavailable: 3}}, template: !use passing-shape}}
      hasten-and-restore:
        patch DaemonSet $any: {spec: {updateStrategy: {rollingUpdate: {maxUnavailable: 100%}}, template: !use first-shape}}
      add-node: {add-node Node $new: {}}
      go-on: [hasten-and-reshape, add-node]
    first: [create, leave-pods, go-on, delete-revision, refuse-dependents, hasten-and-restore]
    moves: {add-node: 1, end-termination: 3, free-pod: 3}

  job-counts: &job-counts
    title: A Job counts pods that succeed, fail and are deleted, and is suspended and resized meanwhile.
    like: job
    replaces: [job-controller]
    weight: 3
    parts: &job-parts
      image: pause
      job-fields:
        template: !use job-template
        +restarts/15: {template: {spec: {restartPolicy: OnFailure}}}
        +policy/35: {podFailurePolicy: {rules: !some {+: !use failure-rule}}}
      mutable:
        parallelism/90: !one [2, 2, 3, 3, 1, 0]
        suspend/10: true
        backoffLimit/60: !one [0, 1, 2]
        activeDeadlineSeconds/10: !one [3600, 1]
        podReplacementPolicy/30: !one [Failed, TerminatingOrFailed]
        ttlSecondsAfterFinished/15: !one [0, 3600]
      succeed-twice: [succeed, succeed]
      succeed-and-fail: [succeed, fail]
      renew: [delete, rest, create]
    moves: &job-moves {create: 60, change: 5, suspend: 2, resume: 4, renew: 4, succeed: 8, fail: 6, succeed-twice: 2, succeed-and-fail: 2,
                       delete-pod: 2, evict-pod: 2, end-termination: 6, make-unready: 1, free: 9}

  indexed-jobs:
    <<: *job-counts
    title: An indexed Job succeeds and fails by its indexes and its policies.
    like: indexed-job
    weight: 2
    moves: {<<: *job-moves, resize: 2}

  success-policies:
    <<: *job-counts
    title: An indexed Job meets its success policy while its other pods run.
    like: indexed-job
    weight: 1
    parts:
      <<: *job-parts
      containers: !use staying-containers
      fixed:
        template: !use job-template
        completionMode: Indexed
        completions: 3
        successPolicy: {rules: [!one [{succeededCount: 1}, {succeededIndexes: "0-1", succeededCount/70: 1}]]}
      mutable: {parallelism: !one [2, 3], podReplacementPolicy/30: Failed}
    first: [create, succeed, end-termination]
    moves: {succeed: 4, fail: 1, end-termination: 6, renew: 1, free: 9}

  reshaped-jobs:
    title: A Job starts with other fields in its template, and grows and shrinks beside pods that have ended or are terminating.
    like: job
    replaces: [job-controller]
    weight: 1
    parts:
      metadata: {}
      fixed:
        template: {metadata: {annotations: {example.com/first: a}}, spec: {restartPolicy: Never, +: !use staying-containers}}
        completions: 9
      # By the other policy, a terminating pod would count as failed, and the next one would wait for ten seconds.
      mutable: {suspend: true, parallelism: 2, podReplacementPolicy: Failed}
      resume-and-reshape:
        patch Job $any: {spec: {suspend: false, template: {metadata: {labels: {version: v2}, annotations: null}}}}
      grow: {patch Job $any: {spec: {parallelism: 4, backoffLimit: 3}}}
      shrink: {patch Job $any: {spec: {parallelism: 1}}}
      succeed: {patch Pod $ready: {metadata: {annotations: {kubeproof.io/behavior: succeeds}}}}
    first: [create, resume-and-reshape, succeed, delete-bound-pod, grow, shrink]
    moves: {grow: 1, shrink: 1, succeed: 2}

  reshaped-schedules:
    title: A CronJob does not repeat a deleted Job, takes the next from a template with other fields, and is refused a further one.
    like: cron-job
    weight: 1
    parts:
      metadata: {}
      image: pause
      next-image: pause
      fixed: {jobTemplate: {spec: {template: {+: !use first-shape, spec: {restartPolicy: Never}}}}}
      mutable: {schedule: "@every 4s", concurrencyPolicy: Forbid}
      reshape: {patch CronJob $any: {spec: {failedJobsHistoryLimit: 0, jobTemplate: {spec: {template: !use second-shape}}}}}
      await-next: {wait: 4}
      start: [create, await-next]
      go-on: [reshape, delete-job, await-next]
      lose-job: [delete-job, await-next]
    first: [start, go-on, refuse-dependents, lose-job]
    moves: {lose-job: 1, succeed: 1}

  schedules:
    title: A CronJob starts Jobs by its policy for concurrency, and prunes their history.
    like: cron-job
    parts:
      mutable:
        schedule: "@every 2s"
        concurrencyPolicy: !one [Allow, Forbid, Replace]
        successfulJobsHistoryLimit/60: !one [0, 1]
        failedJobsHistoryLimit/60: !one [0, 1]
      await-two: {wait: 5}
      suspend: {patch CronJob $any: {spec: {suspend: true}}}
      start: [create, await-two, suspend]
    first: [start]
    moves: {succeed: 4, fail: 3, delete-job: 1, delete: 1, free: 9}

  # ---- others
  services:
    title: The endpoints of a Service follow its ports and its selector, and the states of its pods.
    like: service
    replaces: [endpoints-controller, endpointslice-controller]
    weight: 3
    parts:
      labels: {app: !one [web, web, web, web, db], version/30: v1}
      image: !one [app, app, app, unready, pending]
      port: {targetPort/70: !one [8080, http, http, proxy], protocol/15: UDP, appProtocol/15: http}
      pod-fields:
        restartPolicy/50: Never
        +name/30: {hostname: first, subdomain: !one [web, web, other]}
        readinessGates/10: [{conditionType: example.com/gate}]
        initContainers/15: [{name: proxy, image: app, restartPolicy: Always, ports: [{name: proxy, containerPort: 81}]}]
      fixed: {clusterIP/35: None}
      mutable:
        selector/95: {app: !one [web, web, web, db], version/20: v1}
        publishNotReadyAddresses/30: true
        ports: !one
        - [{name/60: a, port: 80, +: !use port}]
        - [{name: a, port: 80, +: !use port}, {name: b, port: 81, +: !use port}]
      start: [burst, create]
    first: [start]
    moves: {create: 30, change: 9, change-type: 1, relabel: 1, delete: 1, delete-endpoints: 1, delete-slice: 1, create-pod: 2, burst: 1,
            delete-pod: 4, finish-pod: 2, end-termination: 2, make-unready: 3, make-ready: 3, relabel-pod: 3, replace-pod: 1, free: 9}

  mirrors:
    title: The slices of a Service without a selector mirror the Endpoints that its user writes.
    like: service
    replaces: [endpointslice-mirroring-controller]
    weight: 1
    parts:
      port: {protocol/10: UDP}
      fixed: {clusterIP/30: None}
      mutable: {ports: [{name: a, port: 80}], selector/10: {app: web}}
    first: [create, write-endpoints]
    moves: {create: 30, change: 2, write-endpoints: 6, delete-endpoints: 2, delete-slice: 1, delete: 1, free: 9}

  lost-dependents:
    title: The slice that mirrors some Endpoints and the ephemeral claim of a pod come back after their deletion.
    like: service
    replaces: [endpointslice-mirroring-controller, ephemeral-volume-controller]
    nodes: [1]
    weight: 1
    parts:
      metadata: {}
      fixed: {}
      mutable: {ports: [{name: a, port: 80}]}
      create-pod:
        create Pod $new:
          spec:
            containers: [{name: app, image: app}]
            schedulerName: other
            volumes: [{name: cache, ephemeral: {volumeClaimTemplate: {spec: !use plain-claim}}}]
      prepare: [create, write-endpoints, create-pod]
      lose-both: [delete-slice, delete-claim]
    first: [prepare, lose-both]
    moves: {write-endpoints: 1, lose-both: 1}

  budgets:
    title: A disruption budget counts the pods of each kind of workload, and limits evictions.
    like: disruption
    weight: 2
    parts:
      replicas: !one [2, 3, 3]
      image: !one [app, app, app, unready]
      mutable: {selector: !one [{matchLabels: {app: web}}, !use selector, {}], unhealthyPodEvictionPolicy/30: !one [IfHealthyBudget, AlwaysAllow]}
      fixed: !one [{minAvailable: !one [0, 1, 2, 50%, 100%], maxUnavailable: null}, {minAvailable: null, maxUnavailable: !one [0, 1, 5, 50%]}]
    moves: {create: 20, change: 2, change-limit: 6, scale: 4, create-pod: 2, evict-pod: 4, delete-pod: 1, end-pod: 1, end-termination: 2,
            make-unready: 3, make-ready: 3, relabel-pod: 2, free: 9}

  quotas:
    title: A quota counts pods, claims and Services within its scopes, as they come, end and go.
    like: quota
    weight: 2
    parts:
      image: app
      container: {resources/85: {requests: {cpu: !one [100m, 500m], memory: 64Mi}, limits: {cpu: "1", memory: 1Gi}}}
      pod-fields:
        restartPolicy: Never
        priorityClassName/40: !one [low, high]
        activeDeadlineSeconds/30: 100000
        initContainers/30: [{name: init, image: app, restartPolicy/50: Always, resources: {requests: {cpu: 300m, memory: 1Gi}, limits: {cpu: "2", memory: 1Gi}}}]
      of-pods: {pods: "9", requests.cpu/60: "9", cpu/20: "9", requests.memory/50: 9Gi, limits.cpu/50: "20", limits.memory/30: 20Gi, count/pods/30: "9"}
      of-others: {configmaps: "9", requests.storage: 9Gi, persistentvolumeclaims: "9", services: "9", count/replicasets.apps: "9"}
      scopes: !one
      - {scopes: [!one [BestEffort, NotBestEffort, Terminating, NotTerminating]]}
      - {scopeSelector: {matchExpressions: [!one [{scopeName: PriorityClass, operator: !one [In, NotIn], values: [high]}, {scopeName: PriorityClass, operator: Exists}]]}}
      create: {create ResourceQuota $new: {spec: !one [{hard: {+: !use of-pods, +others: !use of-others}}, {+: !use scopes, hard: {pods: "9", requests.cpu/50: "9"}}]}}
      change: {patch ResourceQuota $any: {spec: {hard: !change of-pods}}}
      create-service: {create Service $new: {spec: {ports: [{port: 80}]}}}
      delete-service: {delete Service $any: {}}
      objects: [burst, create-pod, create-map, create-claim, create-service]
      limits: [create, create, create]
      prepare: [add-low, add-high]
    first: [prepare, objects, limits]
    moves: {create: 2, change: 2, create-pod: 3, delete-pod: 3, finish-pod: 3, end-termination: 3, delete-map: 1, delete-claim: 1, delete-service: 1}

  refused-pods:
    title: A quota refuses some pods of a workload.
    like: rejected-pods
    replaces: [deployment-controller, replicaset-controller]
    parts:
      create: !one
      - {create Deployment web: &three {spec: {replicas: 3, +: !use selected-template}}}
      - {create ReplicaSet web: *three}
    moves: {limit: 3, change: 6, delete-pod: 1, end-termination: 3}

  collection:
    title: Workloads are deleted with each policy, while their pods terminate, are held and lose their owners.
    like: garbage
    weight: 2
    moves: {create-workload: 8, delete: 10, release-pod: 2, release-replica-set: 1, hold-pod: 3, free-pod: 3, end-termination: 3, create-garbage: 1}

  evictions:
    title: Taints evict the pods that do not tolerate them, or not for long.
    like: nodes
    nodes: [1]
    parts:
      node-name: node-1
      image: app
      taint: {key: !one [a, a, b], value/50: x, effect: !one [NoExecute, NoExecute, NoExecute, NoSchedule]}
      pod-fields: {tolerations/90: !some {+: !use any-toleration, +/30: {effect: NoExecute, tolerationSeconds: !one [0, 3600]}}}
      bound-burst: [create-bound-pod, create-bound-pod, create-bound-pod, create-bound-pod]
      round: [bound-burst, rest, taint-node, rest, untaint-node]
    first: [round]
    moves: {round: 3, cordon: 1, uncordon: 2}

  node-conditions:
    title: The taints of a node follow the failures and the recoveries that it reports.
    like: nodes
    replaces: [node-lifecycle-controller]
    nodes: [1]
    parts:
      pressure: {type: !one [MemoryPressure, PIDPressure, NetworkUnavailable], status: !one ["True", "True", "False"]}
      report-failure: {patch Node $ready: {status: {conditions: [{type: Ready, status: "False"}, !use pressure]}}}
      report-health: {patch Node $any: {status: {conditions: [{type: Ready, status: "True"}, !use pressure]}}}
    first: [report-failure, report-health]
    moves: {report-failure: 2, report-health: 4, cordon: 1, uncordon: 2}

  claims:
    title: Claims are bound to volumes that fit them, and both are protected while they are in use.
    like: volumes
    replaces: [persistentvolume-binder-controller, persistentvolume-protection-controller, persistentvolumeclaim-protection-controller]
    weight: 1
    parts:
      class-name: !one ["", "", fast]
      access-mode: !one [ReadWriteOnce, ReadWriteOnce, ReadWriteMany, ReadOnlyMany]
      claim-spec:
        accessModes: [!use access-mode]
        resources: {requests: {storage: !one [1Gi, 1Gi, 2Gi, 1500Mi]}}
        storageClassName: !use class-name
        volumeName/15: !one [volume-1, volume-2]
        volumeMode/10: Block
        selector/20: !use selector
      create-volume:
        create PersistentVolume $new:
          metadata: {labels/50: {app: web}}
          spec:
            +: !use disk
            accessModes: !one [[ReadWriteOnce, ReadWriteMany], [!use access-mode]]
            storageClassName: !use class-name
            claimRef/10: {namespace: default, name: !use claim-name}
      pod-fields: {volumes: [{name: data, persistentVolumeClaim: {claimName: !use claim-name}}]}
      volumes: [create-volume, create-volume, create-volume, create-volume]
      two-claims: [create-claim, create-claim]
    first: [volumes, create-claim]
    moves: {create-claim: 5, two-claims: 2, create-pod: 3, delete-claim: 3, delete-volume: 2, free-volume: 3, delete-pod: 3, end-termination: 3}
