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
- &malformed {name: high, selector: {matchExpressions: [{key: tier, operator: Near}]}}
- &edit {patch: HorizontalPodAutoscaler web, apiVersion: autoscaling/v2}
- &set {create: ReplicaSet web}
- &count {patch: ReplicaSet web, status: {replicas: 3}}
- &pods {create: Pod web-$i, repeat: 2}
- &sync {wait: 1.5}
probes:
  sources:
    steps:
    - *set
    - *count
    - *pods
    - {create: Pod pending, spec: {nodeName: absent}}
    - {create: HorizontalPodAutoscaler web, spec: {metrics: [{type: Pods, pods: {metric: {name: own}, target: *average}}]}}
    - *sync
    - {<<: *edit, spec: {metrics: [{type: Pods, pods: {metric: {name: absent}, target: *average}}]}}
    - *sync
    - {<<: *edit, spec: {metrics: [{type: Object, object: *service}]}}
    - *sync
    - {<<: *edit, spec: {metrics: [{type: Object, object: {<<: *service, target: *average}}]}}
    - *sync
    - {<<: *edit, spec: {metrics: [{type: Object, object: {<<: *service, describedObject: {apiVersion: v1, kind: Namespace, name: default}, metric: {name: near}}}]}}
    - *sync
    - {<<: *edit, spec: {metrics: [{type: External, external: *queue}]}}
    - *sync
    - {<<: *edit, spec: {metrics: [{type: External, external: {<<: *queue, metric: {name: absent}}}]}}
    - *sync
    - {<<: *edit, spec: {metrics: [{type: External, external: {<<: *queue, target: *average}}]}}
    - *sync
    - {<<: *edit, spec: {metrics: [{type: External, external: {metric: {name: huge}, target: *average}}]}}
    - *sync
  malformed:
    steps:
    - *set
    - *count
    - *pods
    - {create: HorizontalPodAutoscaler web, spec: {metrics: [{type: Object, object: {<<: *service, target: {<<: *value, type: AverageValue}}}]}}
    - *sync
    - {<<: *edit, spec: {metrics: [{type: External, external: {<<: *queue, target: {<<: *value, type: AverageValue}}}]}}
    - *sync
    - {<<: *edit, spec: {metrics: [{type: Object, object: {<<: *service, target: {<<: *average, type: Value}}}]}}
    - *sync
    - {<<: *edit, spec: {metrics: [{type: External, external: {<<: *queue, metric: *malformed}}]}}
    - *sync
    - {<<: *edit, spec: {metrics: [{type: Object, object: {<<: *service, metric: *malformed}}]}}
    - *sync
    - {<<: *edit, spec: {metrics: [{type: External, external: {metric: *malformed, target: *average}}]}}
    - *sync
    - {<<: *edit, spec: {metrics: [{type: Pods, pods: {metric: *malformed, target: *average}}]}}
    - *sync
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
