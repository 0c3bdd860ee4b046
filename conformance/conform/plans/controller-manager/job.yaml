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
