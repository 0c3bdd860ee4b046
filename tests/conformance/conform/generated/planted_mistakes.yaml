# For each rule that only `conform` checks: a plan, and a file of impl/controllers with a text and its wrong replacement.
# `release` has such a mistake itself.
parts:
- &pod {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: app}]}}
- &workload {selector: {matchLabels: {app: web}}, template: *pod}
- &claim {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
- &service {selector: {app: web}, ports: [{port: 80}]}
- &volume {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /data}}
- &cron {schedule: "@every 2s", jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: app, image: pause}]}}}}}
rules:
  replica_sets_report_their_pods:
    plan: [replica-set, 1, {create ReplicaSet web: {spec: *workload}}]
    mistake: [replica_set.py, '"replicas": len(pods)', '"replicas": len(pods) + 1']
  deployments_report_their_pods:
    plan: [deployment, 1, {create Deployment web: {spec: *workload}}]
    mistake: [deployment_status.py, 'rollout.newest["status"].get("replicas", 0) if', 0 if]
  stateful_sets_report_their_pods:
    plan: [stateful-set, 1, {create StatefulSet web: {spec: *workload}}]
    mistake: [stateful_set.py, '"updatedReplicas": updated', '"updatedReplicas": 0']
  daemon_sets_report_their_pods:
    plan:
    - rejected-pods
    - 2
    - create ResourceQuota pods: {spec: {hard: {pods: "1"}}}
    - create DaemonSet web: {spec: *workload}
    mistake: [daemon_set.py, '"numberReady": sum(map(is_ready, oldest))', '"numberReady": 0']
    release: 1.25.3  # kubernetes#113787
  manual_updates_complete:
    plan:
    - stateful-set
    - 1
    - create StatefulSet web: {spec: {<<: *workload, updateStrategy: {type: OnDelete}}}
    - patch StatefulSet web: {spec: {template: {spec: {containers: [{name: app, image: "app:2"}]}}}}
    - delete Pod web-0: {}
    mistake: [stateful_set.py, situation.release.has(Behaviour.ON_DELETE_COMPLETES), "False"]
    release: 1.34.3  # kubernetes#136833
  broken_ordinals_are_repaired:
    plan:
    - stateful-claims
    - 1
    - patch Node node-1: {spec: {unschedulable: true}}
    - create StatefulSet web: {spec: {<<: *workload, volumeClaimTemplates: [{metadata: {name: data}, spec: *claim}]}}
    - delete PersistentVolumeClaim data-web-0: {}
    - patch Node node-1: {spec: {unschedulable: null}}
    mistake: [stateful_set.py, 'if phase(pod) == "Pending":', "if False:"]
    release: 1.25.3  # kubernetes#113270
  daemons_are_replaced:
    plan: [daemon-set, 2, {create DaemonSet web: {spec: *workload}}, {patch Pod $oldest: {status: {phase: Succeeded}}}]
    mistake: [daemon_set.py, 'if phase(pod) == "Succeeded"]', "if False]"]
    release: 1.25.3  # kubernetes#117073
  slices_describe_their_pods:
    plan: [service, 1, {create Pod web: *pod}, {create Service web: {spec: *service}}]
    mistake: [endpoint_slice.py, '"serving": serving', '"serving": terminating']
  only_selectors_get_endpoints:
    plan: [service, 1, {create Service web: {spec: {<<: *service, type: ExternalName, externalName: example.com}}}]
    mistake: [services.py, '!= "ExternalName"', '!= ""']
    release: 1.25.3  # kubernetes#114814
  foreign_entries_stay:
    plan:
    - disruption
    - 1
    - create PodDisruptionBudget web: {spec: {minAvailable: 1, selector: {}}}
    - apply PodDisruptionBudget web:
        subresource: status
        status: {conditions: [{type: example.com/checked, status: "True", reason: Passed, message: passed, lastTransitionTime: "2020-01-01T00:00:00Z"}]}
    - create Pod web: *pod
    mistake: [disruption.py, 'if each["type"] != ALLOWED]', "if False]"]
    release: 1.25.3  # kubernetes#122056
  expired_jobs_are_deleted:
    plan:
    - job
    - 1
    - create Job web: {spec: {ttlSecondsAfterFinished: 1, completions: 0, template: {spec: {restartPolicy: Never, containers: [{name: app, image: app}]}}}}
    - wait: 30
    mistake: [ttl_after_finished.py, return Next(after_s=end - now), return None]
  unused_claims_are_released:
    plan: [volumes, 1, {create PersistentVolumeClaim data: {spec: *claim}}, {delete PersistentVolumeClaim data: {}}]
    mistake: [volume_protection.py, "and not (yield from _is_used", "and (yield from _is_used"]
  claims_that_fit_are_bound:  # Only the periodic pass finds the later volume.
    plan: [volumes, 1, {create PersistentVolumeClaim data: {spec: {<<: *claim, storageClassName: ""}}}, {create PersistentVolume disk: {spec: *volume}}]
    mistake: [volume_binder.py, return Next(after_s=period), return None]
  volumes_report_their_phase:
    plan: [volumes, 1, {create PersistentVolume disk: {spec: {<<: *volume, claimRef: {namespace: default, name: data, uid: removed}}}}]
    mistake: [volume_binder.py, '_set_volume_phase(volume, "Released")', '_set_volume_phase(volume, "Bound")']
  ephemeral_volumes_get_claims:
    plan:
    - volumes
    - 1
    - create Pod web: {spec: {containers: [{name: app, image: app}], volumes: [{name: data, ephemeral: {volumeClaimTemplate: {spec: *claim}}}]}}
    mistake: [ephemeral_volume.py, or is_deleted(pod), or not is_deleted(pod)]
  unused_volumes_are_detached:
    plan:
    - attachments
    - 1
    - create Pod web: {spec: {containers: [{name: app, image: app}], volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}}
    - delete Pod web: {}
    mistake: [../cloud/attach_detach.py, "reconciler.actual.beliefs.keys() - needed.keys()", "()"]
  claim_modes_limit_nodes:
    plan:
    - attachments
    - 2
    - create PersistentVolume share:
        spec: {storageClassName: shared, capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce, ReadWriteMany], csi: {driver: disk.example.com, volumeHandle: share}}
    - create PersistentVolumeClaim share: {spec: {<<: *claim, storageClassName: shared}}
    - create Pod a: {spec: {nodeName: node-1, containers: [{name: app, image: app}], volumes: [{name: data, persistentVolumeClaim: {claimName: share}}]}}
    - delete Pod a: {}
    - create Pod b: {spec: {nodeName: node-2, containers: [{name: app, image: app}], volumes: [{name: data, persistentVolumeClaim: {claimName: share}}]}}
    mistake: [../cloud/attach_detach.py, "reconciler.actual.beliefs.keys() - needed.keys()", "()"]
  no_pod_after_backoff_limit:
    plan:
    - job
    - 1
    - create Job web: {spec: {backoffLimit: 0, template: {spec: {restartPolicy: Never, containers: [{name: app, image: pause}]}}}}
    - patch Pod $oldest:  # It has failed long ago, so that no backoff delays its replacement.
        status: {phase: Failed, containerStatuses: [{name: app, state: {terminated: {exitCode: 1, finishedAt: "2020-01-01T00:00:00Z"}}}]}
    - wait: 2
    mistake: [job_progress.py, 'progress.failed > spec["backoffLimit"]', 'progress.failed > spec["backoffLimit"] + 1']
  scaling_is_in_stored_range:
    plan:
    - autoscaler
    - 1
    - create ReplicaSet web: {spec: {<<: *workload, replicas: 4}}
    - create HorizontalPodAutoscaler web: {spec: {scaleTargetRef: {apiVersion: apps/v1, kind: ReplicaSet, name: web}, maxReplicas: 2}}
    mistake: [autoscaler.py, 'return self._spec["maxReplicas"],', 'return self._spec["maxReplicas"] + 1,']
  retained_claims_stay:
    plan:
    - stateful-claims
    - 1
    - create StatefulSet web: {spec: {<<: *workload, volumeClaimTemplates: [{metadata: {name: data}, spec: *claim}]}}
    - delete StatefulSet web: {}
    mistake: [volume_claims.py, 'elif _policy(stateful_set, "whenDeleted") == "Delete":', "else:"]
  new_cron_jobs_start:
    plan: [cron-job, 1, {create CronJob web: {spec: *cron}}, {wait: 6}]
    mistake: [cron_job.py, coming - now + SLACK_S, coming]
  cron_jobs_forget_ended_jobs:
    plan: [cron-job, 1, {create CronJob web: {spec: {<<: *cron, concurrencyPolicy: Forbid}}}, {wait: 3}, {delete Job $oldest: {}}]
    mistake: [cron_job.py, 'if reference.get("uid") not in own and', if False and]
  autoscalers_reach_their_range:
    plan:
    - autoscaler
    - 1
    - create ReplicaSet web: {spec: *workload}
    - create HorizontalPodAutoscaler web: {spec: {scaleTargetRef: {apiVersion: apps/v1, kind: ReplicaSet, name: web}, minReplicas: 2, maxReplicas: 3}}
    mistake: [autoscaler.py, 'return self._spec["minReplicas"],', "return current,"]
