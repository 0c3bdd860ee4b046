# An indexed Job meets its success policy while its other pods run.
replaces: [job-controller]
nodes: 1
steps:
- create:
    apiVersion: batch/v1
    kind: Job
    metadata: {name: web, finalizers: [example.com/hold]}
    spec:
      template:
        metadata: {labels: {app: web}}
        spec: {restartPolicy: Never, containers: [{name: app, image: stays}], terminationGracePeriodSeconds: 100000}
      completionMode: Indexed
      completions: 3
      successPolicy: {rules: [{succeededCount: 1}]}
      parallelism: 3
      podReplacementPolicy: Failed
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {annotations: {kubeproof.io/behavior: succeeds}}}
  select: {labels: {}, index: 1}
  optional: true
- lose-pod: {}
  select: {labels: {}, index: 2}
  optional: true
- lose-pod: {}
  select: {labels: {}, index: 0}
  optional: true
- delete: {apiVersion: batch/v1, kind: Job, metadata: {name: web}, propagationPolicy: Background}
  optional: true
- patch: {apiVersion: batch/v1, kind: Job, metadata: {name: web, finalizers: null}}
  optional: true
- create:
    apiVersion: batch/v1
    kind: Job
    metadata: {name: web, finalizers: [example.com/hold]}
    spec:
      template:
        metadata: {labels: {app: web}}
        spec: {restartPolicy: Never, containers: [{name: app, image: stays}], terminationGracePeriodSeconds: 100000}
      completionMode: Indexed
      completions: 3
      successPolicy: {rules: [{succeededIndexes: 0-1, succeededCount: 1}]}
      parallelism: 2
      podReplacementPolicy: Failed
  optional: true
- delete: {apiVersion: batch/v1, kind: Job, metadata: {name: web}, propagationPolicy: Orphan}
  optional: true
