defaults: {replaces: [job-controller], needs: [garbage-collector-controller], nodes: 1, images: [web=runs, broken=fails]}
templates:
  Pod: &pod
    metadata: {labels: {app: web}}
    spec: {restartPolicy: Never, containers: [{name: web, image: "web:1"}]}
  Job:
    spec: {template: *pod}
probes:
  indexes:
    steps:
    - create: Job web
      spec:
        completionMode: Indexed
        completions: 6
        parallelism: 6
        template: {spec: {initContainers: [{name: first, image: quick, env: [{name: JOB_COMPLETION_INDEX, value: "7"}]}]}}
    - {patch: Pod 0, select: {labels: {batch.kubernetes.io/job-completion-index: "3"}}, status: {phase: Succeeded}, rest: false}
    - {patch: Pod 0, select: {labels: {batch.kubernetes.io/job-completion-index: "4"}}, status: {phase: Succeeded}, rest: false}
    - {patch: Pod 0, select: {labels: {batch.kubernetes.io/job-completion-index: "2"}}, status: {phase: Succeeded}}
    - {patch: Job web, spec: {completions: 4, parallelism: 4}}
    - {patch: Job web, spec: {completions: 2, parallelism: 2}}
    - {patch: Pod 0, select: &second {labels: {batch.kubernetes.io/job-completion-index: "1"}}, metadata: {annotations: {batch.kubernetes.io/job-completion-index: "0"}}}
    - {wait: 3}
    - {patch: Pod 0, select: *second, metadata: {annotations: {batch.kubernetes.io/job-completion-index: first}}}
    - {wait: 3}
    - {patch: Pod 0, select: *second, metadata: {annotations: {batch.kubernetes.io/job-completion-index: "-1"}}}
    - {wait: 3}
    - {patch: Pod 0, select: *second, metadata: {annotations: null}}
    - {wait: 3}
  restarts:
    steps:
    - {create: Job none, spec: {backoffLimit: 0, template: {spec: {restartPolicy: OnFailure, containers: [{name: a, image: broken}]}}}}
    - {create: Job init, spec: {backoffLimit: 1, template: {spec: {restartPolicy: OnFailure, initContainers: [{name: a, image: broken}]}}}}
    - {wait: 3}
  scale-down-order:
    steps:
    - {create: Job web, spec: {parallelism: 6, template: {spec: {nodeName: absent}}}}
    - {patch: Pod 0, status: {phase: Running}, rest: false}
    - {patch: Pod 1, status: {phase: Running, conditions: [{type: Ready, status: "True"}]}, rest: false}
    - {patch: Pod 2, status: {phase: Running, conditions: [{<<: {type: Ready, status: "False", lastTransitionTime: "2020-01-01T00:00:00Z"}, status: "True"}]}, rest: false}
    - {patch: Pod 3, status: {phase: Running, containerStatuses: [{name: web, restartCount: 2}]}}
    - {patch: Job web, spec: {parallelism: 3}}
    - {patch: Job web, spec: {parallelism: 1}}
  foreign-pods:
    needs: []
    steps:
    - {create: Job other, spec: {managedBy: example.com/other}}
    - create: Pod managed
      metadata:
        finalizers: &tracking [batch.kubernetes.io/job-tracking]
        ownerReferences: [&other {apiVersion: batch/v1, kind: Job, name: other, uid: of Job other, controller: true}]
    - {create: Pod widget, metadata: {finalizers: *tracking, ownerReferences: [{<<: *other, kind: Widget, uid: widget}]}}
    - {delete: Pod widget}
    - {create: Pod stray, metadata: {finalizers: *tracking}, faults: [down 2]}
    - {delete: Pod stray}
    - {wait: 2}
