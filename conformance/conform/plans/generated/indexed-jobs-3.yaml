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
      completionMode: Indexed
      completions: 4
      backoffLimitPerIndex: 1
      maxFailedIndexes: 0
      successPolicy: {rules: [{succeededCount: 2}]}
      parallelism: 1
  optional: true
- patch: {apiVersion: batch/v1, kind: Job, metadata: {name: web}, spec: {suspend: true}}
  optional: true
- patch: {apiVersion: batch/v1, kind: Job, metadata: {name: web}, spec: {suspend: false}}
  optional: true
- delete: {apiVersion: batch/v1, kind: Job, metadata: {name: web}, propagationPolicy: Orphan}
  optional: true
- create:
    apiVersion: batch/v1
    kind: Job
    metadata: {name: web}
    spec:
      template: {metadata: {labels: {app: web}}, spec: {restartPolicy: OnFailure, containers: [{name: app, image: pause}]}}
      completionMode: Indexed
      completions: 1
      parallelism: 3
  optional: true
