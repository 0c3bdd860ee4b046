# A Job counts pods that succeed, fail and are deleted, and is suspended and resized meanwhile.
replaces: [job-controller]
nodes: 1
steps:
- create:
    apiVersion: batch/v1
    kind: Job
    metadata: {name: web, annotations: {example.com/note: a}}
    spec:
      template: {metadata: {labels: {app: web}}, spec: {restartPolicy: Never, containers: [{name: app, image: pause}]}}
      podFailurePolicy:
        rules: [{action: Ignore, onExitCodes: {operator: NotIn, values: [42]}}, {action: Count, onExitCodes: {operator: In, values: [1]}}]
      completions: 2
      parallelism: 3
      suspend: true
      backoffLimit: 0
      ttlSecondsAfterFinished: 0
  optional: true
- delete: {apiVersion: batch/v1, kind: Job, metadata: {name: web}, propagationPolicy: Orphan}
  optional: true
- create:
    apiVersion: batch/v1
    kind: Job
    metadata: {name: web}
    spec:
      template: {metadata: {labels: {app: web}}, spec: {restartPolicy: OnFailure, containers: [{name: app, image: pause}]}}
      completions: 0
      suspend: true
  optional: true
- delete: {apiVersion: batch/v1, kind: Job, metadata: {name: web}, propagationPolicy: Foreground}
  optional: true
- create:
    apiVersion: batch/v1
    kind: Job
    metadata: {name: web, labels: {team: a}}
    spec:
      template: {metadata: {labels: {app: web}}, spec: {restartPolicy: Never, containers: [{name: app, image: pause}]}}
      completions: 2
      parallelism: 3
      backoffLimit: 0
  optional: true
- patch: {apiVersion: batch/v1, kind: Job, metadata: {name: web}, spec: {activeDeadlineSeconds: 1}}
  optional: true
- delete: {apiVersion: batch/v1, kind: Job, metadata: {name: web}, propagationPolicy: Orphan}
  optional: true
- create:
    apiVersion: batch/v1
    kind: Job
    metadata: {name: web, labels: {team: a}}
    spec:
      template: {metadata: {labels: {app: web}}, spec: {restartPolicy: Never, containers: [{name: app, image: pause}]}}
      completions: 3
      parallelism: 3
  optional: true
- patch: {apiVersion: batch/v1, kind: Job, metadata: {name: web}, spec: {parallelism: null}}
  optional: true
