defaults:
  replaces: [horizontal-pod-autoscaler-controller]
  needs: [replicaset-controller]
  nodes: 1
  flags: [--horizontal-pod-autoscaler-downscale-stabilization=1s, --horizontal-pod-autoscaler-sync-period=1s]
templates:
  Pod: &pod
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: web, resources: {requests: {cpu: 10m, memory: 10Mi}}}]}
  ReplicaSet:
    spec: {replicas: 2, selector: {matchLabels: {app: web}}, template: *pod}
  HorizontalPodAutoscaler:
    apiVersion: autoscaling/v2
    spec: {scaleTargetRef: {apiVersion: apps/v1, kind: ReplicaSet, name: web}, maxReplicas: 8}
anchors:
- &policies [{type: Pods, value: 1, periodSeconds: 3}, {type: Percent, value: 50, periodSeconds: 3}]
probes:
  behavior:
    steps:
    - {create: ReplicaSet web}
    - create: HorizontalPodAutoscaler web
      metadata: {annotations: {kubeproof.io/usage: cpu=90m}}
      spec:
        maxReplicas: 5
        minReplicas: 2
        behavior:
          scaleUp: {selectPolicy: Disabled, stabilizationWindowSeconds: 2, policies: *policies}
          scaleDown: {selectPolicy: Disabled, stabilizationWindowSeconds: 2, policies: *policies}
    - {wait: 4}
    - {patch: HorizontalPodAutoscaler web, apiVersion: autoscaling/v2, spec: {behavior: {scaleUp: {selectPolicy: Min}}}}
    - {wait: 10}
    - {patch: HorizontalPodAutoscaler web, apiVersion: autoscaling/v2, metadata: {annotations: {kubeproof.io/usage: cpu=5m}}}
    - {wait: 4}
    - {patch: HorizontalPodAutoscaler web, apiVersion: autoscaling/v2, spec: {behavior: {scaleDown: {selectPolicy: Min}}}}
    - {wait: 10}
  custom-target:
    needs: []
    setup:
    - apiVersion: apiextensions.k8s.io/v1
      kind: CustomResourceDefinition
      metadata: {name: widgets.example.com}
      spec:
        group: example.com
        scope: Namespaced
        names: {plural: widgets, kind: Widget}
        versions:
        - name: v1
          served: true
          storage: true
          schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
          subresources: {scale: {specReplicasPath: .spec.replicas, statusReplicasPath: .status.replicas, labelSelectorPath: .spec.selector}}
    steps:
    - {create: Widget bare, apiVersion: example.com/v1, spec: {replicas: 2}}
    - {create: HorizontalPodAutoscaler bare, spec: {scaleTargetRef: {apiVersion: example.com/v1, kind: Widget, name: bare}}}
    - {wait: 2}
