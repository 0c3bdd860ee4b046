# A Job starts with other fields in its template, and grows and shrinks beside pods that have ended or are terminating.
replaces: [job-controller]
nodes: 1
steps:
- create:
    apiVersion: batch/v1
    kind: Job
    metadata: {name: web}
    spec:
      template:
        metadata: {annotations: {example.com/first: a}}
        spec: {restartPolicy: Never, containers: [{name: app, image: stays}], terminationGracePeriodSeconds: 100000}
      completions: 9
      suspend: true
      parallelism: 2
      podReplacementPolicy: Failed
  optional: true
- patch:
    apiVersion: batch/v1
    kind: Job
    metadata: {name: web}
    spec: {suspend: false, template: {metadata: {labels: {version: v2}, annotations: null}}}
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {annotations: {kubeproof.io/behavior: succeeds}}}
  select: {labels: {}, index: 0}
  optional: true
- delete: {apiVersion: v1, kind: Pod, metadata: {}}
  select: {labels: {}, index: 2}
  optional: true
- patch: {apiVersion: batch/v1, kind: Job, metadata: {name: web}, spec: {parallelism: 4, backoffLimit: 3}}
  optional: true
- patch: {apiVersion: batch/v1, kind: Job, metadata: {name: web}, spec: {parallelism: 1}}
  optional: true
