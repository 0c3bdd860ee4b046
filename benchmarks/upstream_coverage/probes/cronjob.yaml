# A yearly schedule is due as soon as the status names an earlier year.
defaults: {replaces: [cronjob-controller], needs: [job-controller], nodes: 1, images: [web=runs]}
templates:
  Job: &job
    metadata: {labels: {app: web}, annotations: {note: a}}
    spec: {backoffLimit: 0, template: {spec: {restartPolicy: Never, containers: [{name: web, image: "web:1"}]}}}
  CronJob:
    spec: {schedule: "0 0 1 1 *", jobTemplate: *job}
anchors:
- &due {patch: CronJob web, status: {lastScheduleTime: "2020-01-01T00:00:00Z"}}
- &former {apiVersion: batch/v1, kind: CronJob, name: web, uid: former, controller: true}
probes:
  replace:
    errors: true
    steps:
    - {create: CronJob web, spec: {concurrencyPolicy: Replace, timeZone: Europe/Berlin}}
    - *due
    - *due
    - {patch: CronJob web, spec: {schedule: "0 0 2 * *"}}
    - {wait: 1}
    - {patch: CronJob web, metadata: {labels: {sync: a}}}
    - {delete: Job 0, faults: [expire]}
    - {patch: CronJob web, spec: {suspend: true}}
    - {delete: CronJob web, faults: [expire]}
  history:
    errors: true
    steps:
    - {create: CronJob web}
    - *due
    - {patch: Pod 0, status: {phase: Succeeded}}
    - {patch: CronJob web, spec: {schedule: "0 0 2 * *"}}
    # After a failed write of the status, the first date stays (kubernetes#136918). Only another one ends the backoff with a sync.
    - {<<: *due, status: {lastScheduleTime: "2020-02-01T00:00:00Z"}}
    - {wait: 1}
    - {patch: Pod 1, status: {phase: Succeeded}}
    - {patch: CronJob web, spec: {schedule: "0 0 3 * *"}}
    - {<<: *due, status: {lastScheduleTime: "2020-03-01T00:00:00Z"}}
    - {patch: Pod 2, status: {phase: Failed}}
    - {patch: CronJob web, spec: {successfulJobsHistoryLimit: 1, failedJobsHistoryLimit: 0}}
  other-jobs:
    errors: true
    steps:
    - {create: CronJob web, metadata: {finalizers: [example.com/hold]}}
    - {create: Job stray, metadata: {finalizers: [example.com/hold]}}
    - {create: Job former, metadata: {ownerReferences: [*former]}}
    - {<<: *due, faults: [hold cronjobs.batch]}
    - {patch: Job former, metadata: {ownerReferences: [{<<: *former, kind: Widget}]}}
    - {patch: Job former, metadata: {ownerReferences: [{<<: *former, name: other}]}}
    - {delete: Job former}
    - {patch: Job 1, metadata: {ownerReferences: null}}
    - {delete: Job stray, faults: [down]}
    - {delete: CronJob web}
  schedules:
    steps:
    - {create: CronJob never, spec: {schedule: "0 0 31 2 *"}}
    - {patch: CronJob never, spec: {schedule: "0 0 30 2 *"}}
    - {create: CronJob web, spec: {startingDeadlineSeconds: 1, concurrencyPolicy: Forbid}}
    - *due
    - {patch: CronJob web, spec: {startingDeadlineSeconds: null}}
    - {patch: CronJob web, spec: {schedule: "30 6-16/4 * * 1-5"}}
    - *due
  terminating-namespace:
    namespace: doomed
    steps:
    - {create: CronJob web}
    - {delete: Namespace doomed}
    - *due
  failed-replacement:
    steps:
    - {create: CronJob web, spec: {concurrencyPolicy: Replace}}
    - *due
    - {patch: CronJob web, spec: {schedule: "0 0 2 * *"}, rest: false}
    - {<<: *due, faults: [fail-read get jobs.batch, reject delete jobs.batch]}
    - {delete: Job 0, faults: [fail-read get jobs.batch]}
  deadline:
    steps:
    - {create: CronJob web, spec: {schedule: "@every 2s", startingDeadlineSeconds: 60, concurrencyPolicy: Forbid}}
    - {wait: 3}
  equal-starts:
    needs: []
    steps:
    - {create: CronJob web, spec: {failedJobsHistoryLimit: 9}}
    - {create: Job old-$i, repeat: 4, metadata: {ownerReferences: [{<<: *former, uid: of CronJob web}]}, spec: {suspend: true, completions: 0}}
    - {patch: Job old-$i, repeat: 2, status: {startTime: "2020-01-01T00:00:00Z"}}
    - {patch: Job old-$i, repeat: 4, status: {conditions: [{type: FailureTarget, status: "True"}, {type: Failed, status: "True"}]}, optional: true}
    - {patch: CronJob web, spec: {failedJobsHistoryLimit: 1}}
    - {patch: CronJob web, spec: {schedule: "0 0 31 2 *"}}
    - *due
