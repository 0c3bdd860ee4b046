defaults: {replaces: [replicaset-controller], needs: [garbage-collector-controller], nodes: 2}
templates:
  Pod: &pod
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: "web:1"}]}
  ReplicaSet:
    spec: {replicas: 2, selector: {matchLabels: {app: web}}, template: *pod}
probes:
  adoption:
    errors: true
    steps:
    - {create: Pod stray}
    - {create: ReplicaSet web}
    - {patch: Pod stray, metadata: {labels: {app: other}}}
    - {patch: Pod stray, metadata: {labels: {app: web}}}
    - {patch: Pod 0, metadata: {ownerReferences: null}}
    - {create: Pod late}
  missed-deletions:
    steps:
    - {create: ReplicaSet web}
    - {lose-pod: {selector: {app: web}}, faults: [expire]}
    - {delete: ReplicaSet web, faults: [expire 2]}
    - {create: ReplicaSet web}
    - {delete: ReplicaSet web, faults: [expire]}
