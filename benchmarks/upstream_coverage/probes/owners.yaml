# What all controllers of pods have in common: adoption, release, and events that they miss.
defaults: {needs: [], nodes: 1, images: [web=runs]}
templates:
  Pod: &pod
    metadata: {labels: {app: web}}
    spec: {containers: &containers [{name: web, image: "web:1"}]}
anchors:
- &owner {apiVersion: apps/v1, metadata: {name: web}, spec: {selector: &selector {matchLabels: {app: web}}, template: *pod}}
- &former {apiVersion: apps/v1, name: web, uid: former, controller: true}
probes:
  replicaset:
    replaces: [replicaset-controller]
    setup: [{<<: *owner, kind: ReplicaSet}]
    errors: true
    steps: &steps
    - {patch: Pod 0, metadata: {ownerReferences: null}}
    - {create: Pod web-7, metadata: {labels: {app: other}}}
    - {patch: Pod web-7, metadata: {labels: {app: web}}}
    - {create: Pod web-8, faults: [next-step patch pods]}
    - {lose-pod: {name: web-8}, optional: true}
    - {patch: Pod 0, metadata: {labels: {app: other}}}
    - {lose-pod: {selector: {app: other}}}
    - {patch: Pod 0, metadata: {labels: {app: other}}, faults: [next-step patch pods]}
    - {lose-pod: {selector: {app: other}}}
    - {lose-pod: {selector: {app: web}}, faults: [expire]}
    - {create: Pod held, metadata: {finalizers: [example.com/hold], ownerReferences: [{<<: *former, kind: Widget}]}}
    - {patch: Pod held, metadata: {ownerReferences: [{<<: *former, kind: ReplicaSet}]}}
    - {patch: Pod held, metadata: {ownerReferences: [{<<: *former, kind: StatefulSet}]}}
    - {patch: Pod held, metadata: {ownerReferences: [{<<: *former, kind: DaemonSet}]}}
    - {patch: Pod held, metadata: {ownerReferences: [{<<: *former, kind: Job, apiVersion: batch/v1}]}}
    - {delete: Pod held}
    - {patch: Pod held, metadata: {ownerReferences: null, labels: {tier: a}}}
    - {create: Pod bare, metadata: {labels: null}, faults: [down]}
  statefulset:
    replaces: [statefulset-controller]
    setup: [{<<: *owner, kind: StatefulSet}]
    errors: true
    steps: *steps
  daemonset:
    replaces: [daemonset-controller]
    setup: [{<<: *owner, kind: DaemonSet}]
    errors: true
    steps: *steps
  job:
    replaces: [job-controller]
    setup:
    - apiVersion: batch/v1
      kind: Job
      metadata: {name: web}
      spec:
        manualSelector: true
        selector: *selector
        template: {<<: *pod, spec: {restartPolicy: Never, containers: *containers}}
    steps:
    - {patch: Pod 0, metadata: {ownerReferences: null}, faults: [reject patch pods]}
    - {wait: 3}
    - {create: Pod stray, metadata: {labels: {app: other}}}
    - {patch: Pod stray, metadata: {labels: {app: web}}, faults: [fail-read get jobs.batch]}
    - {wait: 3}
    - {create: Pod late}
    - {wait: 2}
    - {patch: Pod 0, metadata: {labels: {app: other}}}
    - {wait: 2}
    - {create: Pod held, metadata: {finalizers: [example.com/hold], ownerReferences: [{<<: *former, kind: Widget}]}}
    - {patch: Pod held, metadata: {ownerReferences: [{<<: *former, kind: Job, apiVersion: batch/v1}]}}
    - {delete: Pod held, faults: [down]}
    - {patch: Pod held, metadata: {finalizers: null}, faults: [expire]}
