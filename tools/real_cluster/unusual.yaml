# Unusual but legal objects, in the notation of conformance/conform/generated/grammar.py.
# A part replaces the one of that name in the families, which remains as `usual-NAME`. `mutable` and `moves` add to a family's own.
parts:
  annotations:
    example.com/empty/50: ""
    example.com/text/40: "<a> & \"é\"\n"
    kubernetes.io/change-cause/30: edited
    kubectl.kubernetes.io/last-applied-configuration/30: "{}"
  odd-labels: {example.com/empty/50: "", app/30: other, tier/50: "1"}
  metadata: {+: !use usual-metadata, annotations/30: !use annotations, labels/30: !use odd-labels}
  annotate: {patch $kind $any: {metadata: !one [{annotations: !change annotations}, {labels: !change odd-labels}]}}
  odd-pod-fields: !one
  - {terminationGracePeriodSeconds: 0}
  - {automountServiceAccountToken: false, enableServiceLinks: false}
  - {tolerations: [!one [{operator: Exists}, {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 5}]]}
  - {hostname: fixed, subdomain/70: web, setHostnameAsFQDN/30: true}
  - {nodeName: !use node-name, tolerations: [{operator: Exists}], nodeSelector: null, affinity: null}
  - {schedulingGates: [{name: example.com/gate}]}
  - {readinessGates: [{conditionType: example.com/gate}]}
  - {serviceAccountName: missing}
  - {priorityClassName: system-cluster-critical}
  - {hostNetwork: true, dnsPolicy: ClusterFirstWithHostNet}
  - {affinity: !one [{}, {nodeAffinity: {}}, {podAntiAffinity: {}}], securityContext: {runAsUser: 0, sysctls: []}}
  - {affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, preference: {}}]}}}
  - {topologySpreadConstraints: [{topologyKey: disk, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector/50: {}}]}
  - {volumes: [{name: data, emptyDir: {sizeLimit: 0.5Gi}}, {name: settings, configMap: {name: absent, optional: true}}]}
  - initContainers:
    - name: init
      image: app
      restartPolicy/50: Always
      env/50: [{name: JOB_COMPLETION_INDEX, value: ""}, {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
      resources/50: {limits: {cpu: "0.0105", memory: "1e6"}}
  pod-spec: {+: !use usual-pod-spec, +odd/35: !use odd-pod-fields}
  template-metadata: {name/20: ignored, annotations/60: !use annotations, labels/50: {example.com/empty: ""}, finalizers/10: [example.com/hold]}
  template: {+: !use usual-template, metadata/30: !use template-metadata}
  job-template: {+: !use usual-job-template, metadata/30: !use template-metadata, spec/30: !use odd-pod-fields}
  selected-template:
    template: !use template
    selector: !one
    - {matchLabels: {app: web}}
    - {matchLabels: {app: web}}
    - {matchLabels/30: {app: web}, matchExpressions: [!one [{key: app, operator: Exists}, {key: app, operator: In, values: [web, db]}]]}
  replicas: !one [!use usual-replicas, !use usual-replicas, !one [0, 1, 5]]
  restart: {patch $kind $any: {spec: {template: {metadata: {annotations: {kubectl.kubernetes.io/restartedAt: !one [a, b, null]}}}}}}
  expose: {create Service web: {spec: {selector: {app: web}, clusterIP/50: None, ports/80: [{port: 80}]}}}
  limit-disruptions: {create PodDisruptionBudget web: {spec: {selector: !use selector, +: !use disruption-limit}}}
  disruption-limit:
    minAvailable: null
    maxUnavailable: null
    +/80: !one [{minAvailable: &limit !one [0, 1, 9, 0%, 33%, 100%]}, {maxUnavailable: *limit}]
  class-name: !one [!use usual-class-name, !use usual-class-name, cloud]
  create-class: !one
  - !use usual-create-class
  - create StorageClass cloud:
      provisioner: !one [kubernetes.io/aws-ebs, kubernetes.io/azure-file, disks.example.com]
      volumeBindingMode/30: WaitForFirstConsumer

families:
  deployment:
    parts:
      scale-replica-set: {patch ReplicaSet $any: {spec: {replicas: !one [0, 3]}}}
      pause: {patch Deployment $any: {spec: {paused: true}}}
    mutable: {progressDeadlineSeconds: !one [7200, 7200, 3, 2147483647], revisionHistoryLimit/30: !one [0, 1, 2147483647]}
    moves: {<<: &workload-moves {annotate: 2, restart: 2, expose: 1, limit-disruptions: 1}, scale-replica-set: 1, pause: 1}
  replica-set:
    parts:
      fixed: !one [!use usual-fixed, {selector: {matchExpressions: [{key: app, operator: DoesNotExist}]}, template: {spec: !use pod-spec}}]
    moves: *workload-moves
  replication-controller: {moves: *workload-moves}
  stateful-set: {mutable: {revisionHistoryLimit/20: !one [0, 1, -1]}, moves: {<<: *workload-moves, create-pod: 1}}
  daemon-set: {moves: {<<: *workload-moves, create-bound-pod: 1}}
  job: {moves: *workload-moves}
  indexed-job: {moves: *workload-moves}

  stateful-claims:
    parts:
      fixed:
        +: !use usual-fixed
        volumeClaimTemplates/60:
        - {metadata: {name: data, labels/50: !use odd-labels, annotations/50: !use annotations}, spec: !use plain-claim}
        - {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: logs, namespace/50: other, finalizers/50: [example.com/hold]}, spec: !use claim-spec}
    moves: {create-volume: 4, create-class: 2}

  cron-job:
    parts:
      fixed: {+: !use usual-fixed, jobTemplate/50: {metadata: !use template-metadata}}
    mutable:
      schedule: !one ["@every 20s", "@every 0m25s", "* * * * *", "0-59/1 * ? JAN-dec sun-SAT", "0 0 31 2 *"]
      timeZone/15: !one [Etc/UTC, Asia/Kathmandu]
      startingDeadlineSeconds/20: !one [0, 5, 60]

  disruption:
    parts: {fixed: !use disruption-limit}
    mutable: {selector: !one [!use selector, !use selector, {}, null]}

  service:
    parts:
      fixed:
        +: !use usual-fixed
        +odd/40: !one
        - {ipFamilyPolicy: RequireDualStack, ipFamilies/50: [IPv6, IPv4]}
        - {ipFamilies: [IPv6]}
        - {type: !one [NodePort, LoadBalancer], externalTrafficPolicy/50: Local}
      annotations:
        service.kubernetes.io/topology-mode/50: !one [Auto, Disabled]
        endpoints.kubernetes.io/last-change-trigger-time/20: "2020-01-01T00:00:00Z"
        kubectl.kubernetes.io/last-applied-configuration/30: "{}"
      odd-labels:
        tier/50: ""
        service.kubernetes.io/headless/20: ""
        kubernetes.io/service-name/20: other
        endpointslice.kubernetes.io/skip-mirror/20: !one ["true", "false"]
      address:
        ip: !one [192.0.2.1, 192.0.2.1, 192.0.2.2, "2001:db8::1", "2001:db8:0::2"]
        hostname/30: !one [first, second]
        nodeName/20: !use node-name
        targetRef/20: {kind: Pod, name: !one [a, b], uid/50: !one [a, b]}
      create-unselected: {create Service manual: {spec: {clusterIP/30: None, ports: [{name: a, port: 80}]}}}
      subset:
        addresses/85: !some {+: !use address}
        notReadyAddresses/30: !some {+: !use address}
        ports/90: !some {name: !one [a, b], port: !one [80, 81], protocol/20: !one [UDP, SCTP], appProtocol/10: http}
      write-endpoints:
        apply Endpoints $unselected:
          metadata: {labels/30: !use odd-labels, annotations/30: !use annotations}
          subsets/95: !one [[!use subset], [!use subset, !use subset], [!use subset, !use subset, !use subset]]
    moves: {annotate: 4, create-unselected: 8, write-endpoints: 14}

  quota:
    parts:
      container: {+: !use usual-container, resources/80: {requests: {memory: !one [1Gi, 128M, "1e6", 0.1Mi]}}}
      limits:
        pods/60: !one ["0", "2", 1k]
        count/pods/20: "9"
        cpu/20: 2500m
        limits.memory/10: 1.5Gi
        requests.ephemeral-storage/10: 1G
        requests.example.com/device/10: "1"
        limits.example.com/device/30: "1"
        count/nodes/20: "9"
        requests.memory/40: 9Gi
        hugepages-2Mi/10: 4Mi
        services/20: "3"
        services.nodeports/20: "3"
        services.loadbalancers/20: "1"
        count/deployments.apps/20: "2"
        count/widgets.example.com/10: "2"
        resourcequotas/10: "2"
        persistentvolumeclaims/20: "2"
        requests.storage/20: 2G
        local.storageclass.storage.k8s.io/requests.storage/10: 2Gi
      create-service:
        create Service $new:
          spec: {type: !one [NodePort, LoadBalancer], allocateLoadBalancerNodePorts/30: false, ports: [{port: 80}]}
      delete-service: {delete Service $any: {}}
      set-defaults: {create LimitRange defaults: {spec: {limits: [{type: Container, default: {cpu: 500m, memory: 100M}}]}}}
    moves: {create-service: 2, delete-service: 2, set-defaults: 1, create-workload: 1}
