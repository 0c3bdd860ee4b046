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
- &average {type: AverageValue, averageValue: 10m}
- &value {type: Value, value: 10m}
- &share {type: Utilization, averageUtilization: 100}
- &object {describedObject: {apiVersion: v1, kind: Service, name: web}, metric: {name: requests}}
- &both [{type: Resource, resource: {name: cpu, target: *share}}, {type: Resource, resource: {name: cpu, target: *average}}]
- &policies [{type: Pods, value: 1, periodSeconds: 3}, {type: Percent, value: 50, periodSeconds: 3}]
probes:
  targets:
    steps:
    - {create: HorizontalPodAutoscaler unknown, spec: {scaleTargetRef: {name: absent}}}
    - {create: ReplicaSet web, spec: {replicas: 0}}
    - {create: HorizontalPodAutoscaler web, spec: {minReplicas: 2, maxReplicas: 3}}
    - {wait: 1.5}
    - {patch: ReplicaSet web, spec: {replicas: 1}, rest: false}
    - {wait: 2.5, faults: [reject update replicasets.apps/scale, reject update horizontalpodautoscalers.autoscaling/status 2]}
    - {patch: ReplicaSet web, spec: {replicas: 4}, rest: false}
    - {wait: 1.5}
    - {create: HorizontalPodAutoscaler rival}
    - {wait: 2}
    - {delete: HorizontalPodAutoscaler rival}
    - {wait: 1.5}
  sources:
    steps:
    - {create: ReplicaSet web}
    - create: HorizontalPodAutoscaler web
      metadata: {annotations: {kubeproof.io/usage: cpu=40m}}
      spec:
        metrics:
        - {type: ContainerResource, containerResource: {name: cpu, container: web, target: *share}}
        - {type: ContainerResource, containerResource: {name: cpu, container: web, target: *average}}
        - {type: ContainerResource, containerResource: {name: cpu, container: absent, target: *average}}
        - {type: Resource, resource: {name: memory, target: *share}}
        - {type: Pods, pods: {metric: {name: requests}, target: *average}}
        - {type: Object, object: {<<: *object, target: *value}}
        - {type: Object, object: {<<: *object, target: *average}}
        - {type: External, external: {metric: {name: requests}, target: *value}}
        - {type: External, external: {metric: {name: requests}, target: *average}}
    - {wait: 3}
  unmeasured-pods:
    needs: []
    steps:
    - {create: ReplicaSet web, spec: {replicas: 4}}
    - {create: HorizontalPodAutoscaler web, spec: {metrics: *both}}
    - {create: Pod measured, metadata: {annotations: {kubeproof.io/usage: cpu=1m}}}
    - {create: Pod silent}
    - {create: Pod far-$i, repeat: 3, spec: {nodeName: absent}}
    - {patch: Pod far-1, status: {phase: Failed}}
    - {patch: Pod far-2, metadata: {annotations: {kubeproof.io/usage: cpu=1m}}, status: {phase: Running}}
    - {wait: 2}
    - {patch: Pod measured, metadata: {annotations: {kubeproof.io/usage: cpu=20m}}}
    - {wait: 1.5}
    - {patch: Pod far-2, status: {startTime: "2020-01-01T00:00:00Z", conditions: [{type: Ready, status: "False"}]}}
    - {patch: Pod measured, metadata: {annotations: {kubeproof.io/usage: cpu=200m}}}
    - {wait: 2.5}
    - {patch: Pod measured, metadata: {annotations: {kubeproof.io/usage: cpu=50m}}}
    - {create: Pod pooled, spec: {resources: {requests: {cpu: 10m}}}}
    - {create: Pod aided, spec: {initContainers: [{name: proxy, image: proxy, restartPolicy: Always}]}}
    - {wait: 1.5}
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
  unknown-target:
    steps:
    - {create: HorizontalPodAutoscaler kind, spec: {scaleTargetRef: {kind: Unknown}}}
    - {wait: 2}
  no-pods:
    needs: []
    steps:
    - {create: ReplicaSet web}
    - {create: HorizontalPodAutoscaler web, spec: {metrics: *both, behavior: {scaleUp: {policies: *policies}}}}
    - {wait: 2}
    - {create: Pod web, metadata: {annotations: {kubeproof.io/usage: cpu=10m}}, spec: {containers: [{name: web, image: web, resources: {requests: {cpu: "0"}}}]}}
    - {wait: 2}
  memory:
    steps:
    - {create: ReplicaSet web}
    - create: HorizontalPodAutoscaler web
      metadata: {annotations: {kubeproof.io/usage: memory=30Mi}}
      spec:
        minReplicas: 2
        metrics: [{type: Resource, resource: {name: memory, target: *share}}]
        behavior: {scaleDown: {stabilizationWindowSeconds: 0}}
    - {wait: 3, faults: [fail-read list pods.metrics.k8s.io]}
    - {patch: HorizontalPodAutoscaler web, apiVersion: autoscaling/v2, metadata: {annotations: {kubeproof.io/usage: memory=1Mi}}}
    - {wait: 2}
    - {patch: HorizontalPodAutoscaler web, apiVersion: autoscaling/v2, spec: {behavior: null}}
    - {wait: 2}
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
  stricter-rates:
    flags: [--horizontal-pod-autoscaler-sync-period=1s, --horizontal-pod-autoscaler-cpu-initialization-period=1h]
    steps:
    - {create: ReplicaSet web}
    - {create: HorizontalPodAutoscaler far, metadata: {namespace: kube-public}}
    - create: HorizontalPodAutoscaler web
      metadata: {annotations: {kubeproof.io/usage: cpu=80m}}
      spec: {behavior: {scaleUp: {policies: [{type: Pods, value: 3, periodSeconds: 600}]}, scaleDown: {stabilizationWindowSeconds: 0, policies: [{type: Pods, value: 1, periodSeconds: 600}]}}}
    - {wait: 3}
    - {patch: HorizontalPodAutoscaler web, apiVersion: autoscaling/v2, spec: {behavior: {scaleUp: {policies: [{type: Pods, value: 1, periodSeconds: 600}]}}}}
    - {wait: 2}
  stale-pods:
    needs: []
    steps:
    - {create: ReplicaSet web}
    - {create: Pod web, metadata: &used {annotations: {kubeproof.io/usage: "cpu=10m,memory=10Mi"}}, faults: [hold pods 3]}
    - {create: HorizontalPodAutoscaler web, spec: {metrics: *both}}
    - {wait: 2}
    - {wait: 1}
    - {create: Pod late, metadata: *used, faults: [hold pods 2]}
    - {wait: 2}
    - {create: Pod pooled, metadata: *used, spec: {resources: {requests: {memory: 10Mi}}, containers: [{name: web, image: web}]}}
    - {wait: 2}
