defaults: {replaces: [daemonset-controller], needs: [garbage-collector-controller], nodes: 2, images: [broken=unready]}
templates:
  Pod: &pod
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: "web:1"}]}
  DaemonSet:
    spec: {selector: {matchLabels: {app: web}}, template: *pod}
  ControllerRevision: {metadata: {labels: {app: web}}, revision: 0, data: {other: 1}}
anchors:
- &second {template: {spec: {containers: [{name: web, image: "web:2"}]}}}
- &third {template: {spec: {containers: [{name: web, image: "web:3"}]}}}
- &first {template: {spec: {containers: [{name: web, image: "web:1"}]}}}
- &broken {template: {spec: {containers: [{name: web, image: "broken"}]}}}
- &surge {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}
probes:
  lifetime:
    needs: []
    steps:
    - {create: DaemonSet web}
    - {delete: DaemonSet web, faults: [expire 2]}
    - {create: DaemonSet web}
    - {delete: DaemonSet web, faults: [expire]}
  stale-owner:
    needs: []
    steps:
    - {create: DaemonSet web}
    - {delete: DaemonSet web, faults: [hold daemonsets.apps 4]}
    - {create: DaemonSet web, metadata: {finalizers: [example.com/hold]}}
    - {patch: ControllerRevision 0, metadata: {ownerReferences: null}}
    - {wait: 2}
    - {delete: DaemonSet web, faults: [hold daemonsets.apps 3]}
    - {patch: ControllerRevision 0, metadata: {ownerReferences: null}}
    - {wait: 2}
  terminating-namespace:
    namespace: doomed
    needs: []
    steps:
    - {create: DaemonSet web, faults: [next-step create pods]}
    - {delete: Namespace doomed}
    - {wait: 2}
  revisions:
    errors: true
    nodes: 1
    steps:
    - {create: DaemonSet web}
    - {patch: DaemonSet web, spec: *second, faults: [hold controllerrevisions.apps]}
    - {patch: DaemonSet web, spec: *first}
    - {patch: ControllerRevision 1, metadata: {labels: {app: other}}}
    - {patch: ControllerRevision 1, metadata: {labels: {app: web}}}
    - {patch: ControllerRevision 1, metadata: {labels: {app: other}}, faults: [next-step patch controllerrevisions.apps]}
    - {delete: ControllerRevision 1}
    - {delete: ControllerRevision 0, faults: [expire]}
    - {patch: DaemonSet web, spec: {<<: *third, revisionHistoryLimit: 0}}
    - {create: ControllerRevision held, metadata: {labels: {app: other}, finalizers: [example.com/hold]}}
    - {delete: ControllerRevision held, faults: [down]}
  unlabelled-revision:
    errors: true
    steps:
    - {create: DaemonSet web}
    - {create: ControllerRevision restored}
    - {patch: ControllerRevision 0, metadata: {labels: {controller-revision-hash: null}}}
  duplicate-revision:
    errors: true
    steps:
    - {create: DaemonSet web}
    - {create: DaemonSet twin}
    - {patch: ControllerRevision 1, revision: 5, metadata: {labels: {controller-revision-hash: restored}}}
    - {delete: DaemonSet twin, propagationPolicy: Orphan}
  surge:
    steps:
    - {create: DaemonSet web, spec: {updateStrategy: *surge}}
    - {create: Pod stray, spec: {nodeName: node-1}}
    - {patch: DaemonSet web, spec: *broken}
    - {patch: DaemonSet web, spec: *second}
    - {patch: Node node-2, spec: {taints: [{key: reserved, effect: NoSchedule}]}}
    - {patch: DaemonSet web, spec: *third}
    - {patch: Node node-2, spec: {taints: [{key: reserved, effect: NoExecute}]}}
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
  collision:
    errors: true
    steps:
    - {create: ControllerRevision web-cf97f7765, metadata: {labels: {app: other}}}
    - {create: DaemonSet web, faults: [lag update daemonsets.apps/status]}
    - {patch: DaemonSet web, spec: {minReadySeconds: 1}, faults: [reject update daemonsets.apps/status, reject update daemonsets.apps/status]}
    - {patch: DaemonSet web, spec: {minReadySeconds: 0}, faults: [reject update daemonsets.apps/status, fail-read get daemonsets.apps]}
    - {patch: DaemonSet web, spec: *second}
    - {patch: DaemonSet web, spec: *third}
    - {patch: DaemonSet web, spec: {revisionHistoryLimit: 1}}
    - {delete: DaemonSet web}
  unavailable-surge:
    nodes: 3
    steps:
    - {create: DaemonSet web, spec: {<<: *broken, updateStrategy: *surge}}
    - {patch: Node node-2, spec: {taints: [{key: reserved, effect: NoSchedule}]}}
    - {patch: DaemonSet web, spec: {<<: *first, minReadySeconds: 100000}}
    - {patch: DaemonSet web, spec: *second}
    - {patch: DaemonSet web, spec: *third}
    - {patch: DaemonSet web, spec: {minReadySeconds: 0}}
    - {patch: Pod 1, status: {phase: Succeeded}}
  absent-node:
    steps:
    - {create: DaemonSet web, spec: {template: {spec: {schedulerName: absent}}}}
    - {lose-node: {name: node-2}}
    - {patch: DaemonSet web, metadata: {labels: {sync: a}}}
  pod-without-labels:
    steps:
    - create: DaemonSet web
      spec: {selector: {matchLabels: null, matchExpressions: [{key: app, operator: DoesNotExist}]}, template: {metadata: {labels: null}}}
  pods-on-absent-nodes:
    steps:
    - {create: DaemonSet web}
    - {create: Pod stray-$i, repeat: 2, spec: {nodeName: absent}}
    - {patch: DaemonSet web, spec: {updateStrategy: *surge}}
    - {lose-pod: {name: stray-1}}
    - {patch: Pod stray-2, status: {phase: Running, conditions: [{type: Ready, status: "True"}]}}
    - {lose-pod: {name: stray-2}}
    - {create: Pod twin-$i, repeat: 2, metadata: {labels: {pod-template-generation: "1"}}, spec: {nodeName: absent}}
  stale-adopter:
    needs: []
    steps:
    - {create: DaemonSet web}
    - {delete: DaemonSet web, faults: [hold daemonsets.apps 4]}
    - {create: DaemonSet web}
    - {patch: Pod 0, metadata: {ownerReferences: null}}
    - {wait: 2}
  failed-collision:
    steps:
    - {create: ControllerRevision web-cf97f7765, metadata: {labels: {app: other}}}
    - {create: DaemonSet web, faults: [reject update daemonsets.apps/status]}
    - {patch: DaemonSet web, spec: {<<: *second, updateStrategy: *surge, minReadySeconds: 100000}}
