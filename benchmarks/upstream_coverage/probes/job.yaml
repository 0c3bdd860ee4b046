defaults: {replaces: [job-controller], needs: [garbage-collector-controller], nodes: 1, images: [web=runs, broken=fails]}
templates:
  Pod: &pod
    metadata: {labels: {app: web}}
    spec: {restartPolicy: Never, containers: [{name: web, image: "web:1"}]}
  Job:
    spec: {template: *pod}
anchors:
- &broken {template: {spec: {containers: [{name: web, image: "broken"}]}}}
- &quick {template: {spec: {containers: [{name: web, image: "quick"}]}}}
probes:
  lifetime:
    needs: []
    steps:
    - {create: Job web}
    - {delete: Job web, faults: [expire 2]}
    - {create: Job web}
    - {delete: Job web, faults: [expire]}
  stale-owner:
    needs: []
    steps:
    - {create: Job web}
    - {delete: Job web, faults: [hold jobs.batch 4]}
    - {create: Job web, metadata: {finalizers: [example.com/hold]}}
    - {patch: Pod 0, metadata: {ownerReferences: null}}
    - {wait: 2}
    - {delete: Job web, faults: [hold jobs.batch 3]}
    - {patch: Pod 0, metadata: {ownerReferences: null}}
    - {wait: 2}
  terminating-namespace:
    namespace: doomed
    needs: []
    steps:
    - {create: Job web, faults: [next-step create pods]}
    - {delete: Namespace doomed}
    - {wait: 2}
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
  failure-policies:
    steps:
    - create: Job index
      spec:
        <<: &indexed {<<: *broken, completionMode: Indexed, completions: 2, parallelism: 2, backoffLimitPerIndex: 1}
        maxFailedIndexes: 1
        podFailurePolicy: {rules: [{action: FailIndex, onExitCodes: &code {operator: NotIn, values: [7]}}]}
    - {create: Job count, spec: {<<: *indexed, podFailurePolicy: {rules: [{action: Count, onExitCodes: *code}]}}}
    - {create: Job fail, spec: {<<: *broken, podFailurePolicy: {rules: [{action: FailJob, onExitCodes: *code}]}}}
    - create: Job unmatched
      spec:
        <<: *broken
        backoffLimit: 0
        podFailurePolicy:
          rules:
          - {action: FailJob, onExitCodes: {operator: NotIn, values: [1]}}
          - {action: FailJob, onExitCodes: {operator: In, values: [7]}}
    - {wait: 13}
  condition-policies:
    steps:
    - create: Job index
      spec:
        <<: *indexed
        podFailurePolicy: {rules: [{action: FailIndex, onPodConditions: &condition [{type: PodScheduled, status: "True"}]}]}
    - {create: Job count, spec: {<<: *broken, backoffLimit: 0, podFailurePolicy: {rules: [{action: Count, onPodConditions: *condition}]}}}
    - {create: Job fail, spec: {<<: *broken, podFailurePolicy: {rules: [{action: FailJob, onPodConditions: *condition}]}}}
  suspension:
    errors: true
    steps:
    - {create: Job web, spec: {parallelism: 2, activeDeadlineSeconds: 600}}
    - {patch: Job web, spec: {parallelism: 1}}
    - {patch: Job web, spec: {suspend: true}}
    - {patch: Job web, spec: {suspend: false}}
    - {patch: Job web, spec: {activeDeadlineSeconds: 1}}
    - {wait: 4}
  other-manager:
    steps:
    - {create: Job other, spec: {managedBy: example.com/other}}
    - {create: Job web, spec: *quick}
    - {create: Pod stray, metadata: {finalizers: [batch.kubernetes.io/job-tracking]}, faults: [reject patch pods]}
    - {wait: 2}
  restarts:
    steps:
    - {create: Job none, spec: {backoffLimit: 0, template: {spec: {restartPolicy: OnFailure, containers: [{name: a, image: broken}]}}}}
    - {create: Job init, spec: {backoffLimit: 1, template: {spec: {restartPolicy: OnFailure, initContainers: [{name: a, image: broken}]}}}}
    - {wait: 3}
  ignored-failures:
    steps:
    - create: Job a-name-so-long-that-the-names-of-its-pods-must-be-shortened
      spec:
        completionMode: Indexed
        completions: 2
        parallelism: 2
        backoffLimitPerIndex: 9
        successPolicy: {rules: [{succeededCount: 1}]}
        podFailurePolicy: {rules: [{action: Ignore, onPodConditions: [{type: Drained, status: "True"}]}]}
        template: {metadata: {finalizers: [example.com/hold, batch.kubernetes.io/job-tracking]}}
    - patch: Pod 0
      select: *second
      status: &drained
        phase: Failed
        conditions: [{type: Drained, status: "True"}, &long-ago {type: Ready, status: "False", lastTransitionTime: "2020-01-01T00:00:00Z"}]
    - {wait: 3}
    - {patch: Pod 2, metadata: {annotations: {batch.kubernetes.io/job-index-failure-count: many}}, status: *drained}
    - {wait: 3}
    - {patch: Pod 3, metadata: {annotations: {batch.kubernetes.io/job-index-failure-count: "-1"}}, status: *drained}
    - {wait: 3}
    - patch: Pod 4
      metadata: {annotations: {batch.kubernetes.io/job-index-failure-count: null, batch.kubernetes.io/job-index-ignored-failure-count: "9"}}
      status: {phase: Failed, conditions: [*long-ago]}
    - {wait: 3}
    - {patch: Pod 5, status: {phase: Succeeded}}
  mixed-ends:
    steps:
    - create: Job web
      spec: {parallelism: 4, completions: 9, template: {spec: {initContainers: [{name: proxy, image: web, restartPolicy: Always}]}}}
    - {patch: Pod 0, status: {phase: Succeeded, conditions: [*long-ago]}, faults: [down 2]}
    - {patch: Pod 1, status: {phase: Failed}}
    - {patch: Pod 2, metadata: {ownerReferences: null, labels: null}}
    - {delete: Job web, faults: [down]}
  scale-down-order:
    steps:
    - {create: Job web, spec: {parallelism: 6, template: {spec: {nodeName: absent}}}}
    - {patch: Pod 0, status: {phase: Running}, rest: false}
    - {patch: Pod 1, status: {phase: Running, conditions: [{type: Ready, status: "True"}]}, rest: false}
    - {patch: Pod 2, status: {phase: Running, conditions: [{<<: *long-ago, status: "True"}]}, rest: false}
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
  shrunken-indexes:
    steps:
    - create: Job web
      spec:
        completionMode: Indexed
        completions: 3
        parallelism: 3
        manualSelector: true
        selector: {matchExpressions: [{key: app, operator: DoesNotExist}]}
        template: {metadata: {labels: null}}
    - {create: Pod unnumbered, metadata: {labels: null, annotations: {note: a}}}
    - {patch: Job web, spec: {completions: 2, parallelism: 2}}
  foreign-manager:
    needs: []
    steps:
    - {create: Job web, spec: {managedBy: example.com/queue}}
    - {create: Job own}
    - create: Pod web
      metadata:
        finalizers: [batch.kubernetes.io/job-tracking]
        ownerReferences: [{apiVersion: batch/v1, kind: Job, name: web, uid: of Job web, controller: true}]
    - {create: Job other, spec: {manualSelector: true, selector: {matchLabels: {app: web}}, parallelism: 0}}
    - {delete: Job other}
