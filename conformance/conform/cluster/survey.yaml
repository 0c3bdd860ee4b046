# Gives each component something to react to. It runs if the expression of its name ever becomes true.
nodes: 2
setup:
- {apiVersion: v1, kind: Namespace, metadata: {name: new}}
- {apiVersion: v1, kind: Namespace, metadata: {name: old}}
- apiVersion: v1
  kind: Pod
  metadata: {name: fits, labels: {app: fits}}
  spec: &pod {containers: [{name: app, image: app}], tolerations: [{key: leave, operator: Exists}]}
- {apiVersion: v1, kind: Pod, metadata: {name: fits-nowhere}, spec: &unfit {<<: *pod, nodeSelector: {kubeproof.io/none: none}}}
# A wrong scheduler must not bind the further pods, which the test would then delete.
- {apiVersion: v1, kind: Pod, metadata: {name: held, finalizers: [example.com/hold]}, spec: &nowhere {<<: *unfit, schedulerName: kubeproof-none}}
- {apiVersion: v1, kind: Pod, metadata: {name: evicted, finalizers: [example.com/hold]}, spec: {<<: *pod, nodeName: node-2, tolerations: []}}
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata: {name: owner}
  spec:
    replicas: 1
    selector: {matchLabels: {app: owned}}
    template: {metadata: {labels: {app: owned}}, spec: *nowhere}
- apiVersion: v1
  kind: ConfigMap
  metadata:
    name: garbage
    finalizers: [example.com/hold]
    ownerReferences: [{apiVersion: v1, kind: ConfigMap, name: none, uid: 00000000-0000-0000-0000-000000000000}]
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: web}
  spec: &workload
    replicas: 1
    selector: {matchLabels: {app: web}}
    template: &template {metadata: {labels: {app: web}}, spec: *nowhere}
- {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: kept}, spec: *workload}
- {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: web}, spec: *workload}
- {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: web}, spec: {<<: *workload, template: {<<: *template, spec: {<<: *pod, schedulerName: kubeproof-none}}}}
- {apiVersion: v1, kind: ReplicationController, metadata: {name: web}, spec: {selector: {app: web}, template: *template}}
- {apiVersion: batch/v1, kind: Job, metadata: {name: work}, spec: &job {template: {spec: {<<: *nowhere, restartPolicy: Never}}}}
- apiVersion: batch/v1
  kind: Job
  metadata: {name: expired, finalizers: [example.com/hold]}
  spec: {<<: *job, completions: 0, ttlSecondsAfterFinished: 0}
- {apiVersion: batch/v1, kind: CronJob, metadata: {name: often}, spec: {schedule: "@every 1s", concurrencyPolicy: Forbid, jobTemplate: {spec: *job}}}
- {apiVersion: v1, kind: Service, metadata: {name: inside}, spec: {selector: {app: fits}, ports: [{port: 80}]}}
- {apiVersion: v1, kind: Service, metadata: {name: outside}, spec: {ports: [{port: 80}]}}
- {apiVersion: v1, kind: Endpoints, metadata: {name: outside}, subsets: [{addresses: [{ip: 192.0.2.1}], ports: [{port: 80}]}]}
- {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web}, spec: {minAvailable: 1, selector: {matchLabels: {app: fits}}}}
- {apiVersion: v1, kind: ResourceQuota, metadata: {name: team}, spec: {hard: {secrets: "9"}}}
- apiVersion: v1
  kind: PersistentVolume
  metadata: {name: disk, finalizers: [example.com/hold]}
  spec: {capacity: {storage: 1Gi}, accessModes: [ReadOnlyMany], hostPath: {path: /data}}
- apiVersion: v1
  kind: PersistentVolumeClaim
  metadata: {name: data, finalizers: [example.com/hold, kubernetes.io/pvc-protection]}
  spec: &claim {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
- apiVersion: v1
  kind: Pod
  metadata: {name: with}
  spec: {<<: *nowhere, volumes: [{name: cache, ephemeral: {volumeClaimTemplate: {spec: *claim}}}]}
steps:
- delete: {apiVersion: v1, kind: Namespace, metadata: {name: old}}
- delete: {apiVersion: v1, kind: Pod, metadata: {name: held}}
- patch: {apiVersion: v1, kind: Node, metadata: {name: node-2}, spec: {unschedulable: true, taints: [{key: leave, effect: NoExecute}]}}
- patch: {apiVersion: v1, kind: PersistentVolume, metadata: {name: disk, finalizers: [example.com/hold, kubernetes.io/pv-protection]}}
- delete: {apiVersion: v1, kind: PersistentVolume, metadata: {name: disk}}
- delete: {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}}
- wait: 1
- delete: {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: owner}, propagationPolicy: Foreground}
invariants:
  kube_scheduler: >-
    objects("pods").exists(p, p.metadata.name == "fits" && (has(p.spec.nodeName) || p.?status.?conditions.hasValue()))
  replicaset_controller: >-
    objects("replicasets").exists(r, r.?status.?observedGeneration.hasValue())
    || objects("pods").exists(p, p.metadata.?ownerReferences.orValue([]).exists(o, o.kind == "ReplicaSet"))
  replicationcontroller_controller: >-
    objects("replicationcontrollers").exists(r, r.?status.?observedGeneration.hasValue())
    || objects("pods").exists(p, p.metadata.?ownerReferences.orValue([]).exists(o, o.kind == "ReplicationController"))
  deployment_controller: >-
    objects("deployments").exists(d, d.?status.?observedGeneration.hasValue())
    || objects("replicasets").exists(r, r.metadata.name.startsWith("web"))
  statefulset_controller: >-
    objects("statefulsets").exists(s, s.?status.?observedGeneration.hasValue())
    || objects("pods").exists(p, p.metadata.name == "web-0" || p.metadata.?ownerReferences.orValue([]).exists(o, o.kind == "StatefulSet"))
  daemonset_controller: >-
    objects("daemonsets").exists(d, d.?status.?observedGeneration.hasValue())
    || objects("pods").exists(p, p.metadata.?ownerReferences.orValue([]).exists(o, o.kind == "DaemonSet"))
  job_controller: >-
    objects("jobs").exists(j, j.?status.?startTime.hasValue())
    || objects("pods").exists(p, p.metadata.?ownerReferences.orValue([]).exists(o, o.kind == "Job"))
  cronjob_controller: >-
    objects("cronjobs").exists(c, c.?status.?lastScheduleTime.hasValue())
    || objects("jobs").exists(j, !(j.metadata.name in ["work", "expired"]))
  ttl_after_finished_controller: objects("jobs").exists(j, has(j.metadata.deletionTimestamp))
  garbage_collector_controller: >-
    objects("configmaps").exists(c, c.metadata.name == "garbage" && has(c.metadata.deletionTimestamp))
    || (objects("pods").exists(p, p.metadata.?labels.?app.orValue("") == "web")
    && objects("replicasets").size() > 0 && objects("replicasets").all(r, r.metadata.name != "owner")
    && objects("pods").all(p, p.metadata.?labels.?app.orValue("") != "owned" || has(p.metadata.deletionTimestamp)))
  endpoints_controller: objects("endpoints").exists(e, e.metadata.name == "inside")
  endpointslice_controller: >-
    objects("endpointslices").exists(s, s.metadata.name.startsWith("inside")
    || s.metadata.?labels[?"kubernetes.io/service-name"].orValue("") == "inside")
  endpointslice_mirroring_controller: >-
    objects("endpoints").size() > 0 && objects("endpointslices").exists(s, s.metadata.name.startsWith("outside"))
  disruption_controller: objects("poddisruptionbudgets").exists(b, b.status.desiredHealthy > 0 || has(b.status.observedGeneration))
  resourcequota_controller: objects("resourcequotas").exists(q, has(q.status.hard) || has(q.status.used))
  serviceaccount_controller: objects("serviceaccounts").exists(a, a.metadata.namespace == "new")
  root_ca_certificate_publisher_controller: objects("configmaps").exists(c, c.metadata.name == "kube-root-ca.crt")
  namespace_controller: objects("namespaces").size() == 2
  node_lifecycle_controller: objects("nodes").exists(n, n.spec.taints.exists(t, t.key == "node.kubernetes.io/unschedulable"))
  # A wrong one may remove the pod despite its finalizer, so another pod must show that the cluster admits pods at all.
  # The test deletes `fits` if a wrong scheduler binds it to a real node.
  taint_eviction_controller: >-
    objects("pods").exists(p, p.metadata.name in ["fits", "held"])
    && !objects("pods").exists(p, p.metadata.name == "evicted" && !has(p.metadata.deletionTimestamp))
  pod_garbage_collector_controller: objects("pods").exists(p, p.metadata.name == "held" && p.status.phase == "Failed")
  persistentvolume_binder_controller: objects("persistentvolumes").exists(v, v.status.phase != "Pending")
  persistentvolume_protection_controller: objects("persistentvolumes").exists(v, v.metadata.finalizers.size() == 1)
  persistentvolumeclaim_protection_controller: >-
    objects("persistentvolumeclaims").exists(c, c.metadata.name == "data" && c.metadata.finalizers.size() == 1)
  ephemeral_volume_controller: objects("persistentvolumeclaims").exists(c, c.metadata.name != "data")
