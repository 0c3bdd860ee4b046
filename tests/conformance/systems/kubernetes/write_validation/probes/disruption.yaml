defaults: {replaces: [disruption-controller], needs: [], nodes: 1}
templates:
  Pod: &pod
    metadata: {labels: {app: web}}
    spec: {nodeName: absent, containers: [{name: web, image: web}]}
  ReplicaSet: &workload
    spec: {replicas: 2, selector: {matchLabels: {app: web}}, template: *pod}
  Deployment: *workload
  StatefulSet: *workload
  PodDisruptionBudget: {spec: {maxUnavailable: 3, selector: {matchLabels: {app: web}}}}
anchors:
- &set {apiVersion: apps/v1, kind: ReplicaSet, name: web, uid: of ReplicaSet web, controller: true}
- &deployment {<<: *set, kind: Deployment, uid: of Deployment web}
probes:
  old-versions:
    steps:
    - {create: Deployment web, spec: {replicas: 5}}
    - {create: ReplicaSet web, metadata: {ownerReferences: [{<<: *deployment, apiVersion: extensions/v1beta1}]}}
    - {create: Pod web, metadata: {ownerReferences: [*set]}}
    - {create: PodDisruptionBudget web}
    - {create: StatefulSet web}
    - {create: Pod db, metadata: {ownerReferences: [{<<: *set, apiVersion: apps/v1beta2, kind: StatefulSet, uid: of StatefulSet web}]}}
  stale-disruptions:
    steps:
    - {create: Pod web-$i, repeat: 3}
    - {create: PodDisruptionBudget web}
    - {patch: PodDisruptionBudget web, status: {disruptedPods: {web-1: "2020-01-01T00:00:00Z", web-2: "2100-01-01T00:00:00Z"}}}
    - {patch: Pod web-1, status: {conditions: [{type: DisruptionTarget, status: "True", lastTransitionTime: "2020-01-01T00:00:00Z"}]}}
    - {patch: Pod web-2, status: {conditions: [{type: DisruptionTarget, status: "True"}]}, faults: [down]}
