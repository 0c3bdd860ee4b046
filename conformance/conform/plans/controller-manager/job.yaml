# A Job runs its pods one after the other, and counts each success once.
replaces: [job-controller]
nodes: 1
steps:
- create:
    apiVersion: batch/v1
    kind: Job
    metadata: {name: work}
    spec:
      completions: 2
      parallelism: 1
      template:
        spec: {restartPolicy: Never, containers: [{name: work, image: work}]}
invariants:
  one_pod_works: >-
    objects("pods").filter(p, p.status.phase in ["Pending", "Running"] && !has(p.metadata.deletionTimestamp)).size() <= 1
  successes_are_real: >-
    objects("jobs").all(j, j.?status.?succeeded.orValue(0) <= objects("pods").filter(p, p.status.phase == "Succeeded").size())
  job_completes:
    eventually: objects("jobs").all(j, has(j.status.completionTime))
  pods_are_released:
    eventually: objects("pods").all(p, !has(p.metadata.finalizers))
hazards:
  one_pod_works:
    when: [former-leader]
    effect: A former leader creates a pod although one of its successor runs.
    see: findings/former-leader.md
  successes_are_real:
    when: [former-leader]
    effect: A former leader counts a success twice, and completes the Job with work undone.
    see: findings/jobs-after-a-failover.md
  pods_are_released:
    when: [former-leader]
    effect: A pod that a former leader creates for a finished Job keeps its finalizer until it is deleted.
    see: findings/former-leader.md
