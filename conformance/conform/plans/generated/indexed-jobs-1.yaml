# An indexed Job succeeds and fails by its indexes and its policies.
replaces: [job-controller]
nodes: 1
steps:
- create:
    apiVersion: batch/v1
    kind: Job
    metadata: {name: web}
    spec:
      template: {metadata: {labels: {app: web}}, spec: {restartPolicy: Never, containers: [{name: app, image: pause}]}}
      podFailurePolicy: {rules: [{action: FailJob, onPodConditions: [{type: DisruptionTarget, status: 'True'}]}]}
      completionMode: Indexed
      completions: 4
      backoffLimitPerIndex: 0
      maxFailedIndexes: 1
      parallelism: 1
      backoffLimit: 1
  optional: true
- evict: {}
  select: {labels: {}, index: 0}
  optional: true
- delete: {apiVersion: batch/v1, kind: Job, metadata: {name: web}, propagationPolicy: Foreground}
  optional: true
- create:
    apiVersion: batch/v1
    kind: Job
    metadata: {name: web}
    spec:
      template: {metadata: {labels: {app: web}}, spec: {restartPolicy: Never, containers: [{name: app, image: pause}]}}
      completionMode: Indexed
      completions: 2
      backoffLimitPerIndex: 0
      parallelism: 1
      backoffLimit: 1
  optional: true
- delete: {apiVersion: v1, kind: Pod, metadata: {}}
  select: {labels: {}, index: 0}
  optional: true
- delete: {apiVersion: batch/v1, kind: Job, metadata: {name: web}, propagationPolicy: Background}
  optional: true
