# A Job with three completions runs two pods at a time, of which one fails. The test ends them, since they have no node.
logged: [jobs, pods]
steps:
- create:
    apiVersion: batch/v1
    kind: Job
    metadata: {name: work}
    spec:
      completions: 3
      parallelism: 2
      template:
        metadata: {labels: {state: running}}
        spec:
          restartPolicy: Never
          schedulerName: none
          automountServiceAccountToken: false
          containers: [{name: work, image: work}]
- wait: 12
- patch: &success {apiVersion: v1, kind: Pod, metadata: {labels: {state: ended}}, status: {phase: Succeeded}}
  select: &running {labels: {state: running}}
- wait: 12
- patch: {apiVersion: v1, kind: Pod, metadata: {labels: {state: ended}}, status: {phase: Failed}}
  select: *running
- wait: 12
- {patch: *success, select: *running}
- wait: 12
- {patch: *success, select: *running}
