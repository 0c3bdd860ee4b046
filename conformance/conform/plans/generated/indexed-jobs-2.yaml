# An indexed Job succeeds and fails by its indexes and its policies.
replaces: [job-controller]
nodes: 1
steps:
- create:
    apiVersion: batch/v1
    kind: Job
    metadata: {name: web, labels: {team: a}}
    spec:
      template: {metadata: {labels: {app: web}}, spec: {restartPolicy: Never, containers: [{name: app, image: pause}]}}
      completionMode: Indexed
      completions: 3
      backoffLimitPerIndex: 1
      parallelism: 3
      backoffLimit: 0
      podReplacementPolicy: TerminatingOrFailed
  optional: true
- patch: {apiVersion: batch/v1, kind: Job, metadata: {name: web}, spec: {activeDeadlineSeconds: 3600}}
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {annotations: {kubeproof.io/behavior: fails, kubeproof.io/exit-code: '42'}}}
  select: {labels: {}, index: 0}
  optional: true
- delete: {apiVersion: batch/v1, kind: Job, metadata: {name: web}, propagationPolicy: Orphan}
  optional: true
- create:
    apiVersion: batch/v1
    kind: Job
    metadata: {name: web, finalizers: [example.com/hold]}
    spec:
      template: {metadata: {labels: {app: web}}, spec: {restartPolicy: Never, containers: [{name: app, image: pause}]}}
      podFailurePolicy: {rules: [{action: FailIndex, onExitCodes: {operator: In, values: [1]}}]}
      completionMode: Indexed
      completions: 2
      backoffLimitPerIndex: 1
      parallelism: 1
      ttlSecondsAfterFinished: 0
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {annotations: {kubeproof.io/behavior: fails, kubeproof.io/exit-code: '42'}}}
  select: {labels: {}, index: 1}
  optional: true
- patch: {apiVersion: batch/v1, kind: Job, metadata: {name: web}, spec: {backoffLimit: 0}}
  optional: true
