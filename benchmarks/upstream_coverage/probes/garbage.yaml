defaults:
  replaces: [garbage-collector-controller]
  needs: []
  nodes: 1
  setup:
  - apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: {name: widgets.example.com}
    spec:
      group: example.com
      scope: Namespaced
      names: {plural: widgets, kind: Widget}
      versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
templates:
  Widget: {apiVersion: example.com/v1}
anchors:
- &a {apiVersion: v1, kind: ConfigMap, name: a, uid: of ConfigMap a, blockOwnerDeletion: true}
- &b {apiVersion: v1, kind: ConfigMap, name: b, uid: of ConfigMap b, blockOwnerDeletion: true}
- &gone {apiVersion: v1, kind: ConfigMap, name: gone, uid: gone}
- &unknown {apiVersion: example.org/v1, kind: Unknown, name: unknown, uid: unknown}
probes:
  custom-dependents:
    errors: true
    steps:
    - {create: ConfigMap a}
    - {create: Widget w, metadata: {ownerReferences: [*a, *gone]}}
    - {delete: ConfigMap a, propagationPolicy: Orphan}
    - {create: ConfigMap b}
    - {create: Widget x, metadata: {ownerReferences: [*b]}}
    - {patch: ConfigMap b, metadata: {ownerReferences: [{apiVersion: example.com/v1, kind: Widget, name: x, uid: of Widget x, blockOwnerDeletion: true}]}}
    - {delete: ConfigMap b, propagationPolicy: Foreground}
  cycle:
    steps:
    - {create: ConfigMap a}
    - {create: ConfigMap b, metadata: {ownerReferences: [*a]}}
    - {patch: ConfigMap a, metadata: {ownerReferences: [*b]}}
    - {patch: ConfigMap b, metadata: {ownerReferences: [*a, *gone]}, faults: [down 2]}
    - {delete: ConfigMap a, propagationPolicy: Foreground}
  policies:
    errors: true
    steps:
    - {create: ConfigMap orphaning, metadata: {ownerReferences: [*gone], finalizers: [orphan]}}
    - {create: ConfigMap waiting, metadata: {ownerReferences: [*gone], finalizers: [foregroundDeletion, example.com/hold]}}
    - {create: ConfigMap a}
    - {create: ConfigMap held-$i, repeat: 2, metadata: {ownerReferences: [*a], finalizers: [example.com/hold]}}
    - {delete: ConfigMap a, propagationPolicy: Foreground}
    - {patch: ConfigMap held-1, metadata: {ownerReferences: [{<<: *a, blockOwnerDeletion: false}]}}
    - {patch: ConfigMap held-2, metadata: {ownerReferences: null}}
  wrong-coordinates:
    steps:
    - {create: ConfigMap a}
    - {create: ConfigMap misnamed, metadata: {ownerReferences: [{<<: *a, name: other}]}}
    - {create: ConfigMap elsewhere, metadata: {namespace: kube-public, ownerReferences: [*a]}}
    - {create: ClusterRole global, metadata: {ownerReferences: [*a]}}
    - {create: ClusterRole stranded, metadata: {ownerReferences: [*gone]}}
    - {create: ConfigMap local, metadata: {ownerReferences: [*gone]}}
    - {create: ConfigMap of-node-$i, repeat: 2, metadata: {ownerReferences: [{<<: *gone, kind: Node, uid: node}]}}
    - {create: ConfigMap b, faults: [hold configmaps 4]}
    - {create: Secret right, metadata: {ownerReferences: [*b]}}
    - {create: Secret wrong, metadata: {ownerReferences: [{<<: *b, name: other}], finalizers: [example.com/hold]}}
    - {create: Secret far, metadata: {namespace: kube-public, ownerReferences: [*b], finalizers: [example.com/hold]}}
    - {delete: ConfigMap b, faults: [expire]}
  rival-coordinates:
    steps:
    - {create: ConfigMap a, faults: [hold configmaps 4]}
    - {create: ClusterRole global, metadata: {ownerReferences: [*a]}}
    - {create: Secret far, metadata: {namespace: kube-public, ownerReferences: [*a], finalizers: [example.com/hold]}}
    - {create: Secret right, metadata: {ownerReferences: [*a]}}
    - {create: ConfigMap name-$i, repeat: 3, metadata: {ownerReferences: [{<<: *gone, name: gone-$i}], finalizers: [example.com/hold]}}
    - {create: ConfigMap kind, metadata: {ownerReferences: [{<<: *gone, kind: Secret}]}, faults: [down 4]}
    - {create: ConfigMap group, metadata: {ownerReferences: [{<<: *gone, apiVersion: apps/v1, kind: Deployment}]}}
    - {create: ConfigMap near, metadata: {ownerReferences: [*gone]}}
    - {create: ConfigMap far, metadata: {namespace: kube-public, ownerReferences: [*gone]}}
  unknown-owner:
    steps:
    - {create: ConfigMap lost, metadata: {ownerReferences: [*gone]}}
    - {create: ConfigMap a, metadata: {ownerReferences: [*unknown]}}
    - {delete: ConfigMap a}
  races:
    steps:
    - {create: ConfigMap touched, metadata: {ownerReferences: [*gone]}, faults: [touch delete configmaps]}
    - {create: ConfigMap saved, metadata: {ownerReferences: [*gone]}, faults: [next-step delete configmaps]}
    - {patch: ConfigMap saved, metadata: {ownerReferences: null}}
    - {create: ConfigMap a}
    - {delete: ConfigMap a, propagationPolicy: Orphan, faults: [next-step get configmaps]}
    - {patch: ConfigMap a, metadata: {finalizers: null}, optional: true}
    - {create: ConfigMap b, metadata: {finalizers: [example.com/hold]}}
    - {delete: ConfigMap b, propagationPolicy: Orphan, faults: [next-step patch configmaps]}
    - {patch: ConfigMap b, metadata: {finalizers: [example.com/hold]}}
    - {create: ConfigMap namesake, metadata: {ownerReferences: [{<<: *b, uid: earlier}]}}
    - {create: ConfigMap removed, metadata: {ownerReferences: [*gone]}, faults: [next-step delete configmaps]}
    - {delete: ConfigMap removed, optional: true}
    - {create: ConfigMap c}
    - {create: Secret kept, metadata: {ownerReferences: [{<<: *a, name: c, uid: of ConfigMap c}]}}
    - {delete: ConfigMap c, propagationPolicy: Orphan, faults: [reject patch secrets, fail-read get configmaps]}
    - {create: Secret of-node, metadata: {ownerReferences: [{<<: *gone, kind: Node, name: node-1, uid: of Node node-1}, {<<: *gone, kind: Node, uid: node}]}}
    - {create: Secret of-lost-node, metadata: {ownerReferences: [{<<: *gone, kind: Node, uid: node}]}}
    - {create: Secret of-both, metadata: {ownerReferences: [{<<: *gone, kind: Node, uid: node}, *unknown]}}
    - {create: Secret unread, metadata: {ownerReferences: [*gone]}, faults: [touch delete secrets, fail-read get secrets 2]}
  removed-kind:
    steps:
    - {create: Widget w}
    - {create: ConfigMap a, metadata: {ownerReferences: [{apiVersion: example.com/v1, kind: Widget, name: w, uid: of Widget w}]}}
    - {delete: Widget w, apiVersion: example.com/v1}
    - {delete: CustomResourceDefinition widgets.example.com, apiVersion: apiextensions.k8s.io/v1}
    - {wait: 31}
  late-changes:
    steps:
    - {create: ConfigMap a}
    - {create: Secret namesake, metadata: {ownerReferences: [*a, {<<: *a, uid: earlier}]}}
    - {create: Secret blocker, metadata: {ownerReferences: [{<<: *gone, blockOwnerDeletion: true}, *unknown]}}
    - {patch: Secret blocker, metadata: {ownerReferences: [{<<: *gone, blockOwnerDeletion: false}, *unknown]}}
    - {patch: Secret blocker, metadata: {ownerReferences: null}}
    - {create: Secret rival, metadata: {ownerReferences: [*unknown, {<<: *gone, uid: shared, name: other}]}, faults: [down 3]}
    - {create: Secret apps, metadata: {ownerReferences: [{<<: *gone, uid: shared, apiVersion: apps/v1, kind: Deployment}]}}
    - {create: ClusterRole global, metadata: {ownerReferences: [{<<: *gone, uid: shared}]}}
  failed-discovery:
    replaces: [garbage-collector-controller, resourcequota-controller]
    steps:
    - {create: ResourceQuota all, spec: {hard: {count/widgets.example.com: "5"}}}
    - {create: ConfigMap a}
    - {create: Secret s, metadata: {ownerReferences: [*a]}}
    - create: APIService v1.example.com
      spec: {group: example.com, version: v1, service: {namespace: default, name: absent}, groupPriorityMinimum: 1, versionPriority: 1}
    - {wait: 31}
    - {delete: ConfigMap a}
  uncounted-kind:
    replaces: [resourcequota-controller]
    steps:
    - {create: ResourceQuota all, spec: {hard: {pods: "5"}}}
    - {delete: CustomResourceDefinition widgets.example.com, apiVersion: apiextensions.k8s.io/v1}
    - {wait: 31}
    - {patch: ResourceQuota all, spec: {hard: {pods: "6"}}}
  stale-graph:
    steps:
    - {create: ConfigMap a}
    - {create: ConfigMap b}
    - {delete: ConfigMap a, faults: [hold configmaps 3]}
    - {create: ConfigMap a}
    - {create: Secret namesake, metadata: {ownerReferences: [{<<: *b, name: a}]}}
    - {create: Secret misplaced-$i, repeat: 2, metadata: {ownerReferences: [{<<: *b, kind: Node}]}}
    - {create: Secret orphaning}
    - {delete: Secret orphaning, propagationPolicy: Orphan, faults: [next-step get secrets]}
    - {patch: Secret orphaning, metadata: {finalizers: null}, optional: true}
    - {create: Secret held, metadata: {finalizers: [example.com/hold]}}
    - {delete: Secret held, propagationPolicy: Orphan, faults: [next-step get secrets]}
    - {patch: Secret held, metadata: {finalizers: [example.com/hold]}}
    - {create: Secret brief, metadata: {ownerReferences: [*gone]}, faults: [touch delete secrets, next-step get secrets 2]}
    - {delete: Secret brief, optional: true}
  virtual-owners:
    steps:
    - {create: ConfigMap a, faults: [hold configmaps 6]}
    - {create: Secret right, metadata: {ownerReferences: [*a]}}
    - {create: Secret twin, metadata: {ownerReferences: [*a]}}
    - {create: Secret version, metadata: {ownerReferences: [{<<: *a, apiVersion: example.org/v1}]}}
    - {create: ClusterRole global, metadata: {ownerReferences: [*a]}}
    - {create: Secret misnamed, metadata: {ownerReferences: [{<<: *a, name: other}]}}
    - {create: Secret first, metadata: {ownerReferences: [*gone], finalizers: [example.com/hold]}, faults: [down 5]}
    - {create: Secret other-1, metadata: {ownerReferences: [{<<: *gone, name: other}], finalizers: [example.com/hold]}}
    - {create: Secret other-2, metadata: {ownerReferences: [{<<: *gone, name: other}], finalizers: [example.com/hold]}}
    - {create: Secret v1, metadata: {ownerReferences: [{<<: *gone, kind: HorizontalPodAutoscaler, apiVersion: autoscaling/v1}], finalizers: [example.com/hold]}}
    - {create: Secret v2, metadata: {ownerReferences: [{<<: *gone, kind: HorizontalPodAutoscaler, apiVersion: autoscaling/v2}], finalizers: [example.com/hold]}}
