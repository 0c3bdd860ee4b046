- kind: Deployment
  object: &workload
    spec:
      selector: {matchLabels: {app: web}}
      template: &template {metadata: {labels: {app: web}}, spec: {containers: &containers [{name: main, image: app}]}}
  at: spec
  cases:
    - valid: {minReadySeconds: 599}
    - progressDeadlineSeconds Invalid: {minReadySeconds: 600}

- kind: DaemonSet
  object: *workload
  at: spec
  cases:
    - selector Invalid; minReadySeconds Invalid: {selector: {matchLabels: null}, minReadySeconds: -1}

- kind: StatefulSet
  object: *workload
  at: spec
  cases:
    - podManagementPolicy Invalid; ordinals.start Invalid; serviceName Invalid: {podManagementPolicy: a, ordinals: {start: -1}, serviceName: A}
    - persistentVolumeClaimRetentionPolicy.whenScaled NotSupported: {persistentVolumeClaimRetentionPolicy: {whenScaled: a}}

- &counts
  kind: ReplicaSet
  object: *workload
  update: status
  at: status
  cases:
    - valid: {replicas: 1, readyReplicas: 1}
    - readyReplicas Invalid: {replicas: 1, readyReplicas: 2}

- {<<: *counts, kind: ReplicationController, object: {spec: {template: *template}}}

- kind: ReplicationController
  at: spec
  cases:
    - selector Required; template Required; replicas Invalid: {replicas: -1}

- &job
  kind: Job
  object: {spec: {template: &task {spec: {containers: *containers, restartPolicy: Never}}}}
  at: spec
  cases:
    - valid: {podFailurePolicy: {rules: !repeat [20, &rule {action: Ignore, onPodConditions: [{type: a}]}]}}
    - podFailurePolicy.rules TooMany: {podFailurePolicy: {rules: !repeat [21, *rule]}}
    - template.spec.restartPolicy Invalid: {podFailurePolicy: {rules: [*rule]}, template: {spec: {restartPolicy: OnFailure}}}
    - successPolicy.rules TooMany: {completionMode: Indexed, successPolicy: {rules: !repeat [21, {succeededCount: 1}]}}

- <<: *job
  at: spec.podFailurePolicy.rules[0]
  with: {action: Count}
  cases:
    - onPodConditions TooMany: {onPodConditions: !repeat [21, {type: a}]}
    - onPodConditions[0].type Invalid; onPodConditions[0].status NotSupported: {onPodConditions: [{type: a b, status: a}]}
    - valid: {onExitCodes: {operator: NotIn, containerName: main, values: [0, 1]}}
    - onExitCodes.containerName Invalid; onExitCodes.values Invalid: {onExitCodes: {operator: In, containerName: a, values: [2, 1]}}
    - onExitCodes.operator Required; onExitCodes.values Invalid: {onExitCodes: {}}

- &indexed
  <<: *job
  object: {spec: {template: *task, completionMode: Indexed, completions: 5, backoffLimitPerIndex: 1}}
  update: object
  cases:
    - valid: {completions: 2, parallelism: 2}
    - completions Invalid: {completions: 2}

- <<: *indexed
  update: status
  at: status
  with: {failed: 1, succeeded: 1, completedIndexes: 1-2, startTime: "2026-01-01T00:00:00Z"}
  cases:
    - failed Invalid; succeeded Invalid: {failed: 0, succeeded: 0}
    - valid: {failedIndexes: "0,3"}
    - failedIndexes Invalid: {failedIndexes: 2-3}
    - failedIndexes Invalid: {failedIndexes: 0-1}
    - failedIndexes Invalid: {failedIndexes: "5"}
    - valid: &complete
        conditions: [{type: SuccessCriteriaMet, status: "True"}, {type: Complete, status: "True"}]
        completionTime: "2026-01-01T00:00:00Z"
    - completionTime Invalid: {<<: *complete, completionTime: "2025-01-01T00:00:00Z"}
    - uncountedTerminatedPods Invalid: {<<: *complete, uncountedTerminatedPods: {failed: [a]}}

- kind: HorizontalPodAutoscaler
  object: {spec: {maxReplicas: 1, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: a}}}
  at: spec
  cases:
    - scaleTargetRef.apiVersion Invalid: {scaleTargetRef: {apiVersion: a/b/c}}
    - metrics[0].type Required; metrics[0].type NotSupported: {metrics: [{}]}
    - metrics[0].resource.name Required: {metrics: [{type: Resource, resource: {target: {type: Utilization, averageUtilization: 1}}}]}

- kind: ResourceQuota
  at: spec.scopeSelector
  cases:
    - matchExpressions.values Invalid: {matchExpressions: [{scopeName: PriorityClass, operator: Exists, values: [a]}]}
    - matchExpressions Invalid: {matchExpressions: [{scopeName: BestEffort, operator: Exists}, {scopeName: NotBestEffort, operator: Exists}]}
