defaults: {replaces: [disruption-controller], needs: [], nodes: 1}
templates:
  Pod: &pod
    metadata: {labels: {app: web}}
    spec: {nodeName: absent, containers: [{name: web, image: web}]}
  ReplicaSet: &workload
    spec: {replicas: 2, selector: {matchLabels: {app: web}}, template: *pod}
  Deployment: *workload
  StatefulSet: *workload
  DaemonSet: {spec: {selector: {matchLabels: {app: web}}, template: *pod}}
  ReplicationController: {spec: {replicas: 3, template: *pod}}
  PodDisruptionBudget: {spec: {maxUnavailable: 3, selector: {matchLabels: {app: web}}}}
anchors:
- &set {apiVersion: apps/v1, kind: ReplicaSet, name: web, uid: of ReplicaSet web, controller: true}
- &deployment {<<: *set, kind: Deployment, uid: of Deployment web}
- &legacy {<<: *set, apiVersion: v1, kind: ReplicationController, uid: of ReplicationController web}
probes:
  owners:
    errors: true
    steps:
    - {create: ReplicaSet web}
    - {create: Deployment web, spec: {replicas: 5}}
    - {create: StatefulSet web}
    - {create: DaemonSet web}
    - {create: ReplicationController web}
    - {create: PodDisruptionBudget web}
    - {create: Pod web, metadata: {ownerReferences: [*legacy]}}
    - {patch: Pod web, metadata: {ownerReferences: [{<<: *legacy, uid: earlier}]}}
    - {patch: Pod web, metadata: {ownerReferences: [{<<: *legacy, name: gone}]}}
    - {patch: Pod web, metadata: {ownerReferences: [{<<: *set, uid: earlier}]}}
    - {patch: Pod web, metadata: {ownerReferences: [{<<: *set, name: gone}]}}
    - {patch: PodDisruptionBudget web, spec: {maxUnavailable: null, minAvailable: 50%}}
    - {patch: Pod web, metadata: {ownerReferences: [{<<: *set, kind: StatefulSet}]}}
    - {patch: Pod web, metadata: {ownerReferences: [{<<: *set, kind: StatefulSet, name: gone}]}}
    - {patch: Pod web, metadata: {ownerReferences: [{<<: *set, kind: DaemonSet}]}}
    - {patch: Pod web, metadata: {ownerReferences: [{<<: *set, apiVersion: batch/v1}]}}
    - {patch: Pod web, metadata: {ownerReferences: [*deployment]}}
    - {patch: ReplicaSet web, metadata: {ownerReferences: [{<<: *deployment, uid: earlier}]}}
    - {patch: Pod web, metadata: {ownerReferences: [*set]}}
    - {patch: ReplicaSet web, metadata: {ownerReferences: [{<<: *deployment, name: gone}]}}
    - {patch: PodDisruptionBudget web, spec: {minAvailable: 60%}}
    - {patch: ReplicaSet web, metadata: {ownerReferences: [*legacy]}}
    - {create: PodDisruptionBudget second}
    - {lose-pod: {name: web}, faults: [expire 2]}
    - {delete: PodDisruptionBudget web}
  old-versions:
    steps:
    - {create: Deployment web, spec: {replicas: 5}}
    - {create: ReplicaSet web, metadata: {ownerReferences: [{<<: *deployment, apiVersion: extensions/v1beta1}]}}
    - {create: Pod web, metadata: {ownerReferences: [*set]}}
    - {create: PodDisruptionBudget web}
    - {create: StatefulSet web}
    - {create: Pod db, metadata: {ownerReferences: [{<<: *set, apiVersion: apps/v1beta2, kind: StatefulSet, uid: of StatefulSet web}]}}
  stale-disruptions:
    errors: true
    steps:
    - {create: Pod web-$i, repeat: 3}
    - {create: PodDisruptionBudget web}
    - {patch: PodDisruptionBudget web, status: {disruptedPods: {web-1: "2020-01-01T00:00:00Z", web-2: "2100-01-01T00:00:00Z"}}}
    - {patch: Pod web-1, status: {conditions: [{type: DisruptionTarget, status: "True", lastTransitionTime: "2020-01-01T00:00:00Z"}]}}
    - {patch: Pod web-2, status: {conditions: [{type: DisruptionTarget, status: "True"}]}, faults: [down]}
  pending-disruptions:
    steps:
    - {create: Pod web, spec: {nodeName: node-1}, metadata: {finalizers: [example.com/hold]}}
    - {create: PodDisruptionBudget web, spec: {maxUnavailable: null, minAvailable: 0}, faults: [touch update poddisruptionbudgets.policy/status]}
    - {evict: {name: web}, faults: [hold pods]}
    - {create: Pod other, metadata: {labels: null}}
    - {patch: Pod other, status: {conditions: [{type: DisruptionTarget, status: "True", lastTransitionTime: "2100-01-01T00:00:00Z"}]}}
    - {lose-pod: {name: other}}
  changed-disruptions:
    steps:
    - {create: PodDisruptionBudget web}
    - {create: Pod web-$i, repeat: 3}
    - {patch: Pod web-1, status: &stale {conditions: [{type: DisruptionTarget, status: "True", lastTransitionTime: "2020-01-01T00:00:00Z"}]}, faults: [next-step update pods/status]}
    - {lose-pod: {name: web-1}}
    - {patch: Pod web-2, status: *stale, faults: [next-step update pods/status]}
    - {patch: Pod web-2, status: {conditions: null}}
    - {patch: Pod web-3, status: *stale, faults: [next-step update pods/status]}
    - {patch: Pod web-3, status: {conditions: [{type: DisruptionTarget, status: "True", lastTransitionTime: "2100-01-01T00:00:00Z"}]}}
