# A CronJob does not repeat a deleted Job, takes the next from a template with other fields, and is refused a further one.
replaces: [cronjob-controller]
nodes: 1
steps:
- create:
    apiVersion: batch/v1
    kind: CronJob
    metadata: {name: web}
    spec:
      jobTemplate:
        spec:
          template:
            metadata: {labels: {app: web, track: first}, annotations: {example.com/first: a}}
            spec: {containers: [{name: app, image: pause, args: [first]}], enableServiceLinks: false, restartPolicy: Never}
      schedule: '@every 4s'
      concurrencyPolicy: Forbid
  optional: true
  rest: false
- wait: 4
- patch:
    apiVersion: batch/v1
    kind: CronJob
    metadata: {name: web}
    spec:
      failedJobsHistoryLimit: 0
      jobTemplate:
        spec:
          template:
            metadata: {labels: {track: null, version: v2}, annotations: {example.com/first: null, example.com/second: b}}
            spec:
              containers: [{name: app, image: pause, env: [{name: MODE, value: second}]}, {name: helper, image: app}]
              enableServiceLinks: null
              hostAliases: [{ip: 192.0.2.1, hostnames: [peer]}]
  optional: true
  rest: false
- delete: {apiVersion: batch/v1, kind: Job, metadata: {}}
  select: {labels: {}, index: 0}
  optional: true
  rest: false
- wait: 4
- create:
    apiVersion: v1
    kind: ResourceQuota
    metadata: {name: dependents}
    spec:
      hard: {count/replicasets.apps: '0', count/controllerrevisions.apps: '0', count/jobs.batch: '0', persistentvolumeclaims: '0'}
  optional: true
- delete: {apiVersion: batch/v1, kind: Job, metadata: {}}
  select: {labels: {}, index: 0}
  optional: true
  rest: false
- wait: 4
