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
probes:
  cycle:
    steps:
    - {create: ConfigMap a}
    - {create: ConfigMap b, metadata: {ownerReferences: [*a]}}
    - {patch: ConfigMap a, metadata: {ownerReferences: [*b]}}
    - {patch: ConfigMap b, metadata: {ownerReferences: [*a, *gone]}, faults: [down 2]}
    - {delete: ConfigMap a, propagationPolicy: Foreground}
