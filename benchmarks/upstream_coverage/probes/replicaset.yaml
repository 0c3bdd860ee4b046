defaults: {replaces: [replicaset-controller], needs: [garbage-collector-controller], nodes: 2}
templates:
  Pod: &pod
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: "web:1"}]}
  ReplicaSet:
    spec: {replicas: 2, selector: {matchLabels: {app: web}}, template: *pod}
probes:
  lifetime:
    needs: []
    steps:
    - {create: ReplicaSet web}
    - {delete: ReplicaSet web, faults: [expire 2]}
    - {create: ReplicaSet web}
    - {delete: ReplicaSet web, faults: [expire]}
  stale-owner:
    needs: []
    steps:
    - {create: ReplicaSet web}
    - {delete: ReplicaSet web, faults: [hold replicasets.apps 4]}
    - {create: ReplicaSet web, metadata: {finalizers: [example.com/hold]}}
    - {patch: Pod 0, metadata: {ownerReferences: null}}
    - {wait: 2}
    - {delete: ReplicaSet web, faults: [hold replicasets.apps 3]}
    - {patch: Pod 0, metadata: {ownerReferences: null}}
    - {wait: 2}
  terminating-namespace:
    namespace: doomed
    needs: []
    steps:
    - {create: ReplicaSet web, faults: [next-step create pods]}
    - {delete: Namespace doomed}
    - {wait: 2}
  races:
    steps:
    - {create: ReplicaSet web, faults: [reject update replicasets.apps/status, reject update replicasets.apps/status]}
    - {patch: ReplicaSet web, spec: {replicas: 1}, faults: [reject update replicasets.apps/status, fail-read get replicasets.apps]}
    - {patch: ReplicaSet web, spec: {replicas: 0}, faults: [next-step delete pods]}
    - {lose-pod: {selector: {app: web}}}
    - {patch: ReplicaSet web, status: {conditions: [{type: Audited, status: "True"}]}}
    - {patch: ReplicaSet web, spec: {replicas: 1, minReadySeconds: 1}, faults: [forbidden create pods]}
    - {wait: 2}
    - {patch: ReplicaSet web, metadata: {finalizers: [example.com/hold]}}
    - {delete: ReplicaSet web}
    - {patch: Pod 0, metadata: {labels: {app: other}}}
  scale-down-order:
    steps:
    - create: ReplicaSet web
      spec:
        replicas: 8
        template: {spec: {nodeName: absent, initContainers: [{name: proxy, image: proxy, restartPolicy: Always}]}}
    - {patch: Pod 0, metadata: {annotations: {controller.kubernetes.io/pod-deletion-cost: "-1"}}}
    - {patch: Pod 1, status: {containerStatuses: [{name: web, restartCount: 2}]}}
    - {patch: Pod 2, status: {initContainerStatuses: [{name: proxy, restartCount: 2}]}}
    - {patch: Pod 3, status: {conditions: [&ready {type: Ready, status: "True"}]}}
    - {patch: Pod 4, status: {conditions: [{<<: *ready, lastTransitionTime: "2020-01-01T00:00:00Z"}]}}
    - {patch: Pod 5, status: {conditions: [{<<: *ready, lastTransitionTime: "2020-01-01T00:00:01Z"}]}}
    - {patch: ReplicaSet web, spec: {minReadySeconds: 1}}
    - {wait: 2}
    - {patch: ReplicaSet web, spec: {replicas: 9}}
    - {patch: ReplicaSet web, spec: {replicas: 7}}
    - {patch: ReplicaSet web, spec: {replicas: 5}}
    - {patch: ReplicaSet web, spec: {replicas: 1}}
  crowded-node:
    steps:
    - {create: ReplicaSet web, metadata: {ownerReferences: [&owner {apiVersion: v1, kind: Node, name: node-1, uid: of Node node-1, controller: true}]}}
    - {create: ReplicaSet twin, metadata: {ownerReferences: [*owner]}, spec: {replicas: 1}}
    - {patch: ReplicaSet web, spec: {replicas: 1}}
  burst:
    steps:
    - {create: ResourceQuota none, spec: {hard: {pods: "0"}}}
    - {create: ReplicaSet web, spec: {replicas: 501}}
  pod-without-labels:
    steps:
    - create: ReplicaSet web
      spec: {selector: {matchLabels: null, matchExpressions: [{key: app, operator: DoesNotExist}]}, template: {metadata: {labels: null}}}
  released-namesake:
    steps:
    - {create: Pod stray}
    - {create: ReplicaSet web}
    - {patch: Pod stray, metadata: {labels: {app: other}}, faults: [hold pods 3]}
    - {lose-pod: {name: stray}}
    - {create: Pod stray, metadata: {labels: {app: other}}}
