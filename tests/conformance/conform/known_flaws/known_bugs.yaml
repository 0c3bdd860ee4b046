# For each known bug: a family, its nodes, and the moves that show the bug.
parts:
- &web {labels: {app: web}}
- &app {containers: [{name: app, image: app}]}
- &stays {containers: [{name: app, image: stays}], terminationGracePeriodSeconds: 100000}
- &term {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}
- &spread {<<: *app, topologySpreadConstraints: [{<<: *term, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}
- &cordon {patch Node node-2: {spec: {unschedulable: true}}}
- &create-web {create Pod web: {metadata: *web, spec: *app}}
- &create-loner {create Pod loner: {spec: {<<: *app, affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [*term]}}}}}
- &workload {selector: {matchLabels: {app: web}}, template: {metadata: *web, spec: *app}}
bugs:
  spread_overlooks_termination:
  - spread
  - 2
  - *cordon
  - create Pod old: {metadata: *web, spec: *stays}
  - create Pod new: {metadata: *web, spec: *spread}
  - delete Pod old: {}
  spread_overlooks_selected_label:
  - spread
  - 2
  - patch Node node-2: {metadata: {labels: {disk: ssd}}, spec: {unschedulable: true}}
  - *create-web
  - create Pod new: {metadata: *web, spec: {<<: *spread, nodeSelector: {disk: ssd}}}
  - patch Node node-2: {metadata: {labels: {disk: hdd}}}
  repelling_pod_leaves: [affinity, 1, *create-loner, *create-web, {delete Pod loner: {}}]
  affinity_overlooks_own_labels: [affinity, 1, *create-loner, *create-web, {patch Pod web: {metadata: {labels: {app: db}}}}]
  anti_affinity_overlooks_nodes: [affinity, 1, *create-loner, *create-web, {patch Node node-1: {metadata: {labels: {kubernetes.io/hostname: null}}}}]
  anti_affinity_needs_all_terms:
  - affinity
  - 1
  - *create-web
  - create Pod new:
      spec:
        <<: *app
        affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [*term, {<<: *term, labelSelector: {matchLabels: {app: db}}}]}}
  - delete Pod web: {}
  affinity_overlooks_namespace_labels:
  - affinity
  - 1
  - create Pod new:
      spec:
        <<: *app
        affinity:
          podAffinity:
            requiredDuringSchedulingIgnoredDuringExecution: [{<<: *term, namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: default}}}]
  - *create-web
  affinity_overlooks_last_peer:
  - affinity
  - 2
  - *cordon
  - create Pod old: {metadata: *web, spec: {<<: *app, nodeName: node-2}}
  - create Pod new: {metadata: *web, spec: {<<: *app, affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [*term]}}}}
  - delete Pod old: {}
  slices_outlive_selector:
  - service
  - 1
  - *create-web
  - create Service web: {spec: {selector: {app: web}, ports: [{port: 80}]}}
  - patch Service web: {spec: {selector: null}}
  ended_pod_stalls_recreation:
  - deployment
  - 1
  - create Deployment web: {spec: {<<: *workload, strategy: {type: Recreate}}}
  - patch Pod $oldest: {status: {phase: Failed}}
  - patch Deployment web: {spec: {template: {spec: {containers: [{name: app, image: "app:2"}]}}}}
  backoff_hides_active_pods:
  - job
  - 1
  - create Job web: {spec: {parallelism: 2, template: {spec: {restartPolicy: Never, containers: [{name: app, image: pending}]}}}}
  - patch Pod $oldest: {status: {phase: Failed, conditions: null}}
  freed_name_starts_no_sync:
  - stateful-set
  - 1
  - create Pod web-0: {spec: *app}
  - create StatefulSet web: {spec: *workload}
  - wait: 45
  - delete Pod web-0: {}
  ended_pod_is_reserved_again:
  - device-claims
  - 1
  - create ResourceClaim shared: {spec: {}}
  - patch ResourceClaim shared: {status: {allocation: {devices: {results: []}}}}
  - create Pod first: &user {spec: {<<: *app, nodeName: node-1, resourceClaims: [{name: gpu, resourceClaimName: shared}]}}
  - create Pod second: *user
  - patch Pod first: {status: {phase: Succeeded}}
  new_template_starts_no_sync:
  - device-claims
  - 1
  - create Pod web: {spec: {<<: *app, resourceClaims: [{name: gpu, resourceClaimTemplateName: gpu}]}}
  - wait: 45
  - create ResourceClaimTemplate gpu: {spec: {spec: {}}}
  victim_ends_first:
  - preemption
  - 1
  - create Pod victim: {spec: &large {containers: [{name: app, image: app, resources: {requests: {cpu: "3"}}}]}}
  - create Pod urgent: {spec: {<<: *large, priorityClassName: high}}
  - immediately
  - patch Pod victim: {status: {phase: Succeeded}}
  zone_label_is_ignored:
  - volume-filters
  - 1
  - create PersistentVolume disk:
      metadata: {labels: {topology.kubernetes.io/zone: b}}
      spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /data}}
  - create Pod web:
      spec:
        <<: *app
        volumes:
        - name: data
          ephemeral: {volumeClaimTemplate: {spec: {<<: &claim {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}, storageClassName: ""}}}
  - wait: 5  # The pod backs off, since it was rejected while its claim was unbound.
  shared_port_is_freed:
  - capacity
  - 1
  - create Pod first: {spec: &port {containers: [{name: app, image: app, ports: [{containerPort: 80, hostPort: 80}]}]}}
  - create Pod second: {spec: {<<: *port, nodeName: node-1}}
  - delete Pod second: {}
  - create Pod third: {spec: *port}
  removed_claim_starts_no_sync:
  - stateful-set
  - 1
  - create StatefulSet web:
      spec:
        <<: *workload
        template: {metadata: *web, spec: *stays}
        volumeClaimTemplates: [{metadata: {name: data}, spec: *claim}]
        persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}
  - patch StatefulSet web: {spec: {replicas: 0}}
  - patch StatefulSet web: {spec: {replicas: 1}}
  - lose-pod Pod web-0: {}
  lost_binding_frees_capacity:
  - capacity
  - 1
  - create Pod first: {spec: *large}
  - create Pod second: {spec: *large}
  - create Pod third: {spec: *large}
  - lose-pod Pod first: {}
  binding_of_another_is_unknown:
  - capacity
  - 1
  - patch Node node-1: {spec: {unschedulable: true}}
  - create Pod first: {spec: *port}
  - create Pod second: {spec: *port}
  - patch Node node-1: {spec: {unschedulable: null}}
  recreation_ignores_scaling:
  - deployment
  - 1
  - create Deployment web: {spec: *workload}
  - &break {patch Deployment web: {spec: {template: {spec: {containers: [{name: app, image: unready}]}}}}}
  - patch Deployment web: {spec: {<<: *workload, replicas: 3, strategy: {type: Recreate, rollingUpdate: null}}}
  own_replica_set_is_unobserved: [deployment, 1, {create Deployment web: {spec: {<<: *workload, strategy: {type: Recreate}}}}, *break]
  failed_list_stalls_recreation: [deployment, 1, {create Deployment web: {spec: {<<: *workload, strategy: {type: Recreate}}}}, *break]
  first_timer_stays:
  - nodes
  - 2
  - create Pod web:
      spec:
        <<: *app
        nodeName: node-1
        tolerations: [{key: a, effect: NoExecute, tolerationSeconds: 3600}, {key: b, effect: NoExecute, tolerationSeconds: 0}]
  - patch Node node-1: {spec: {taints: [{key: a, effect: NoExecute}]}}
  - patch Node node-1: {spec: {taints: [{key: a, effect: NoExecute}, {key: b, effect: NoExecute}]}}
  budget_keeps_relabelled_pod:
  - disruption
  - 1
  - *create-web
  - create Pod other: {metadata: *web, spec: *app}
  - create PodDisruptionBudget web: {spec: {minAvailable: 1, selector: {matchLabels: {app: web}}}}
  - patch Pod other: {metadata: {labels: {app: db}}}
  budget_overlooks_scaling:
  - disruption
  - 1
  - create StatefulSet web: {spec: {<<: *workload, replicas: 2}}
  - patch Pod web-1: {metadata: {annotations: {kubeproof.io/behavior: unready}}}
  - create PodDisruptionBudget web: {spec: {maxUnavailable: 2, selector: {}}}
  - patch StatefulSet web: {spec: {replicas: 3}}
  namesake_is_deleted:
  - preemption
  - 1
  - create Pod victim: {spec: *large}
  - create Pod urgent: {spec: {<<: *large, priorityClassName: high}}
  - create Pod victim: {spec: {<<: *app, priorityClassName: high}}
  end_of_unready_pod_starts_no_sync:
  - service
  - 1
  - create Pod web: {metadata: *web, spec: {containers: [{name: app, image: unready}]}}
  - create Service web: {spec: {selector: {app: web}, ports: [{port: 80}], publishNotReadyAddresses: true}}
  - patch Pod web: {status: {phase: Failed}}
  adopted_daemon_counts_as_updated:
  - daemon-set
  - 2
  - create DaemonSet web: {spec: *workload}
  - delete DaemonSet web: {propagationPolicy: Orphan}
  - create DaemonSet web: {spec: {<<: *workload, template: {metadata: *web, spec: {containers: [{name: app, image: "app:2"}]}}}}
  deleted_node_starts_no_sync:
  - daemon-set
  - 2
  - create DaemonSet web:
      spec: {<<: *workload, template: {metadata: *web, spec: {containers: [{name: app, image: app, resources: {requests: {cpu: "100"}}}]}}}
  - lose-node Node node-1: {}
  attachment_outlives_requirement:
  - attachments
  - 1
  - create Pod web: {spec: {<<: *app, volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}}
  - create CSIDriver disks.example.com: {spec: {attachRequired: false}}
  - delete Pod web: {}
  release_of_terminating_pod_starts_no_sync:
  - job
  - 1
  - create Job web: {spec: {podReplacementPolicy: Failed, template: {spec: {<<: *stays, restartPolicy: Never}}}}
  - delete Pod $oldest: {}
  - wait: 3
  - patch Pod $oldest: {metadata: {ownerReferences: null}}
  suspended_job_lacks_start_time:
  - job
  - 1
  - create Pod done: {metadata: {<<: *web, annotations: {kubeproof.io/behavior: succeeds}}, spec: &once {<<: *app, restartPolicy: Never}}
  - create Job web: {spec: {<<: *workload, manualSelector: true, suspend: true, template: {metadata: *web, spec: *once}}}
  adopted_success_is_counted_again:
  - job
  - 1
  - create Job web: {spec: {completions: 2, parallelism: 2, template: {spec: {<<: *once, containers: [{name: app, image: pause}]}}}}
  - patch Pod $oldest: {metadata: {annotations: {kubeproof.io/behavior: succeeds}}}
  - patch Pod $oldest: {metadata: {ownerReferences: null}}
  own_claim_is_unobserved:
  - stateful-set
  - 1
  - create StatefulSet web:
      spec:
        <<: *workload
        persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}
        volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
  - wait: 3
  adopted_pod_lacks_claim:
  - stateful-set
  - 1
  - create Pod web-0: {metadata: *web, spec: *app}
  - create StatefulSet web:
      spec:
        <<: *workload
        replicas: 2
        volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
  scaling_without_effect_never_ends:
  - deployment
  - 1
  - create ReplicaSet old: {metadata: {<<: *web, annotations: {deployment.kubernetes.io/desired-replicas: "2"}}, spec: *workload}
  - create Deployment web: {spec: {<<: *workload, template: {metadata: *web, spec: {containers: [{name: app, image: "app:2"}]}}}}
  deletion_of_orphan_is_awaited:
  - replica-set
  - 1
  - create ReplicaSet web: {spec: *workload}
  - patch ReplicaSet web: {spec: {replicas: 0}}
  - patch Pod $oldest: {metadata: {ownerReferences: null}}
  - patch ReplicaSet web: {spec: {replicas: 1}}
  stale_slice_causes_backoff:
  - service
  - 1
  - create Service web: {spec: {selector: {app: web}, ports: [{port: 80}]}}
  - *create-web
  - create Pod second: {metadata: *web, spec: *app}
  - create Pod third: {metadata: *web, spec: *app}
  - create Pod fourth: {metadata: *web, spec: *app}
  - delete Pod web: {}
  modes_of_reserved_volume_are_ignored:
  - volume-filters
  - 1
  - create StorageClass local: {provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}
  - create PersistentVolume disk:
      spec:
        capacity: {storage: 1Gi}
        accessModes: [ReadOnlyMany]
        storageClassName: local
        csi: {driver: disks.example.com, volumeHandle: disk}
        claimRef: {namespace: default, name: data}
  - create PersistentVolumeClaim data: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, storageClassName: local}}
  - create Pod web: {spec: {<<: *app, volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}}
