# A CronJob starts Jobs by its policy for concurrency, and prunes their history.
replaces: [cronjob-controller]
nodes: 1
steps:
- create:
    apiVersion: batch/v1
    kind: CronJob
    metadata: {name: web, labels: {team: a}}
    spec:
      jobTemplate:
        spec:
          backoffLimit: 0
          template: {metadata: {labels: {app: web}}, spec: {restartPolicy: Never, containers: [{name: app, image: pause}]}}
      schedule: '@every 2s'
      concurrencyPolicy: Forbid
      successfulJobsHistoryLimit: 0
      failedJobsHistoryLimit: 0
  optional: true
  rest: false
- wait: 5
  rest: false
- patch: {apiVersion: batch/v1, kind: CronJob, metadata: {name: web}, spec: {suspend: true}}
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {annotations: {kubeproof.io/behavior: succeeds}}}
  select: {labels: {}, index: 0}
  optional: true
