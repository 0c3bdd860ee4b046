# aggregation.py serves these metrics, and compares what is computed from them.
defaults:
  replaces: [horizontal-pod-autoscaler-controller]
  needs: []
  nodes: 1
  flags: [--horizontal-pod-autoscaler-sync-period=1s]
  setup:
  - apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: {name: adapters.custom.metrics.k8s.io, annotations: {api-approved.kubernetes.io: unapproved}}
    spec:
      group: custom.metrics.k8s.io
      scope: Namespaced
      names: {plural: adapters, kind: Adapter}
      versions: [{name: v1beta2, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
templates:
  Pod: &pod
    metadata: {labels: {app: web}, annotations: {kubeproof.io/usage: own=25}}
    spec: {containers: [{name: web, image: web}]}
  ReplicaSet:
    spec: {replicas: 2, selector: {matchLabels: {app: web}}, template: *pod}
  HorizontalPodAutoscaler:
    apiVersion: autoscaling/v2
    metadata: {annotations: {kubeproof.io/usage: "near=10500m,high=35,huge=30G"}}
    spec:
      scaleTargetRef: {apiVersion: apps/v1, kind: ReplicaSet, name: web}
      maxReplicas: 20
      behavior: {scaleUp: &free {stabilizationWindowSeconds: 0, policies: [{type: Pods, value: 99, periodSeconds: 1}]}, scaleDown: *free}
anchors:
- &average {type: AverageValue, averageValue: "10"}
- &value {type: Value, value: "10"}
- &service {describedObject: {apiVersion: v1, kind: Service, name: web}, metric: {name: high}, target: *value}
- &queue {metric: {name: high}, target: *value}
- &edit {patch: HorizontalPodAutoscaler web, apiVersion: autoscaling/v2}
- &set {create: ReplicaSet web}
- &count {patch: ReplicaSet web, status: {replicas: 3}}
- &sync {wait: 1.5}
probes:
  no-pods:
    steps:
    - *set
    - *count
    - {create: HorizontalPodAutoscaler web, spec: {metrics: [{type: Object, object: *service}]}}
    - *sync
    - {<<: *edit, spec: {metrics: [{type: External, external: {<<: *queue, metric: {name: near}}}]}}
    - *sync
    - {<<: *edit, spec: {metrics: [{type: External, external: {<<: *queue, target: *average}}]}}
    - *sync
