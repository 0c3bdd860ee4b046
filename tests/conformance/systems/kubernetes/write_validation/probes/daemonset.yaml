defaults: {replaces: [daemonset-controller], needs: [garbage-collector-controller], nodes: 2, images: [broken=unready]}
templates:
  Pod: &pod
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: "web:1"}]}
  DaemonSet:
    spec: {selector: {matchLabels: {app: web}}, template: *pod}
  ControllerRevision: {metadata: {labels: {app: web}}, revision: 0, data: {other: 1}}
probes:
  unlabelled-revision:
    steps:
    - {create: DaemonSet web}
    - {create: ControllerRevision restored}
    - {patch: ControllerRevision 0, metadata: {labels: {controller-revision-hash: null}}}
  duplicate-revision:
    steps:
    - {create: DaemonSet web}
    - {create: DaemonSet twin}
    - {patch: ControllerRevision 1, revision: 5, metadata: {labels: {controller-revision-hash: restored}}}
    - {delete: DaemonSet twin, propagationPolicy: Orphan}
  placement:
    steps:
    - {create: DaemonSet web, spec: {template: {spec: {nodeName: node-1, hostNetwork: true}}}}
    - {patch: Pod 0, status: {phase: Succeeded}}
    - {patch: Pod 0, status: {phase: Failed}}
    - {patch: Pod 0, status: {phase: Failed}}
    - {wait: 2}
    - {patch: DaemonSet web, spec: {template: {spec: {nodeName: null, affinity: {}}}}}
    - {patch: DaemonSet web, spec: {template: {spec: {affinity: {nodeAffinity: {}}}}}}
    - patch: DaemonSet web
      spec:
        template:
          spec:
            schedulerName: absent
            affinity: &affinity
              nodeAffinity:
                requiredDuringSchedulingIgnoredDuringExecution:
                  nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]
    - {create: Pod unbound, spec: {schedulerName: absent}}
    - {create: Pod anywhere, spec: {schedulerName: absent, affinity: *affinity}}
    - {add-node: {name: node-3}}
    - {lose-node: {name: node-3}}
    - {patch: DaemonSet web, spec: {updateStrategy: {type: OnDelete}}}
