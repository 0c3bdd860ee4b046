# A CronJob with `concurrencyPolicy: Forbid` starts a Job, knows that it is active, and starts no second one.
replaces: [cronjob-controller]
nodes: 1
images: [backup=runs]
steps:
- create:
    apiVersion: batch/v1
    kind: CronJob
    metadata: {name: backup}
    spec:
      schedule: "@every 2s"  # a test need not wait for a whole minute
      concurrencyPolicy: Forbid
      jobTemplate:
        spec:
          template:
            spec: {restartPolicy: Never, containers: [{name: backup, image: backup}]}
invariants:
  one_job_at_a_time: objects("jobs").size() <= 1
  knows_its_job:
    eventually: objects("cronjobs").all(c, c.?status.?active.orValue([]).size() == 1)
