defaults: {replaces: [deployment-controller], needs: [replicaset-controller, garbage-collector-controller], nodes: 1, images: [broken=unready]}
templates:
  Pod: &pod
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: "web:1"}]}
  Deployment: &workload
    spec: {replicas: 2, selector: {matchLabels: {app: web}}, template: *pod}
  ReplicaSet: {<<: *workload, metadata: {labels: {app: web}}}
anchors:
- &second {template: {spec: {containers: [{name: web, image: "web:2"}]}}}
- &third {template: {spec: {containers: [{name: web, image: "web:3"}]}}}
- &first {template: {spec: {containers: [{name: web, image: "web:1"}]}}}
- &broken {template: {spec: {containers: [{name: web, image: "broken"}]}}}
probes:
  lifetime:
    needs: []
    steps:
    - {create: Deployment web}
    - {delete: Deployment web, faults: [expire 2]}
    - {create: Deployment web}
    - {delete: Deployment web, faults: [expire]}
  stale-owner:
    needs: []
    steps:
    - {create: Deployment web}
    - {delete: Deployment web, faults: [hold deployments.apps 4]}
    - {create: Deployment web, metadata: {finalizers: [example.com/hold]}}
    - {patch: ReplicaSet 0, metadata: {ownerReferences: null}}
    - {wait: 2}
    - {delete: Deployment web, faults: [hold deployments.apps 3]}
    - {patch: ReplicaSet 0, metadata: {ownerReferences: null}}
    - {wait: 2}
  terminating-namespace:
    namespace: doomed
    needs: []
    steps:
    - {create: Deployment web, faults: [next-step create replicasets.apps]}
    - {delete: Namespace doomed}
    - {wait: 2}
  rollback:
    errors: true
    steps:
    - {create: Deployment web, metadata: {annotations: {note: a}}, spec: {replicas: 1}}
    - {patch: Deployment web, metadata: {annotations: {deprecated.deployment.rollback.to: "0"}}}
    - {patch: Deployment web, metadata: {annotations: {note: b}}, spec: *second}
    - {patch: Deployment web, metadata: {annotations: {deprecated.deployment.rollback.to: "0"}}}
    - {patch: Deployment web, metadata: {annotations: {deprecated.deployment.rollback.to: "3"}}}
    - {patch: Deployment web, metadata: {annotations: {deprecated.deployment.rollback.to: "9"}}}
    - {patch: Deployment web, metadata: {annotations: {deprecated.deployment.rollback.to: "2"}}}
    - {patch: Deployment web, metadata: {annotations: {deprecated.deployment.rollback.to: "0"}}}
  odd-annotations:
    steps:
    - {create: Deployment web}
    - {patch: Deployment web, spec: *second}
    - {patch: ReplicaSet 0, metadata: {annotations: {deployment.kubernetes.io/revision: first}}}
    - {patch: Deployment web, metadata: {annotations: {deprecated.deployment.rollback.to: "0"}}}
    - {patch: Deployment web, metadata: {annotations: {deprecated.deployment.rollback.to: "7"}}}
    - {patch: Deployment web, spec: *first}
    - {patch: Deployment web, spec: *broken}
    - patch: ReplicaSet 0
      metadata: {annotations: {deployment.kubernetes.io/desired-replicas: many, deployment.kubernetes.io/max-replicas: many}}
    - {patch: Deployment web, spec: {replicas: 5}}
    - {patch: ReplicaSet 0, metadata: {annotations: null}}
    - {patch: Deployment web, spec: {replicas: 3}}
    - {patch: Deployment web, spec: {replicas: 0, revisionHistoryLimit: 0}}
  adoption:
    errors: true
    steps:
    - {create: ReplicaSet early}
    - {create: Deployment web}
    - {create: ReplicaSet late, spec: *second}
    - {patch: ReplicaSet late, metadata: {labels: {app: other}}}
    - {patch: ReplicaSet late, metadata: {labels: null}}
    - {patch: ReplicaSet late, metadata: {labels: {app: web}}}
    - {patch: ReplicaSet late, metadata: {labels: {app: other}}, faults: [next-step patch replicasets.apps]}
    - {delete: ReplicaSet late}
    - {delete: ReplicaSet early, faults: [expire]}
    - {create: ReplicaSet orphan, metadata: {labels: {app: other}, finalizers: [example.com/hold]}}
    - {delete: ReplicaSet orphan, faults: [down]}
  collision:
    errors: true
    steps:
    - {create: Deployment web, spec: {replicas: 1}}
    - {patch: ReplicaSet 0, spec: *second}
    - {patch: Deployment web, spec: *third, faults: [lose-response create replicasets.apps]}
  recreate:
    errors: true
    steps:
    - {create: Deployment web, spec: {strategy: {type: Recreate}, revisionHistoryLimit: 0}}
    - {patch: Pod 0, status: {phase: Failed}}
    - {patch: Deployment web, spec: *second}
    - {patch: Deployment web, spec: {minReadySeconds: 1}}
    - {lose-pod: {selector: {app: web}}, faults: [expire]}
    - {create: Pod stray}
    - {delete: Pod stray}
    - {patch: ReplicaSet 0, spec: {replicas: 1}}
  pause:
    errors: true
    steps:
    - {create: Deployment web, spec: {paused: true, revisionHistoryLimit: 0}}
    - {patch: Deployment web, spec: {paused: false}}
    - {patch: ReplicaSet 0, spec: {replicas: 3}}
    - {patch: Deployment web, spec: *broken}
    - {patch: Deployment web, spec: {replicas: 5}}
    - {patch: Deployment web, spec: {replicas: 2}}
    - {patch: Deployment web, spec: *second}
    - {patch: Deployment web, spec: {paused: true, minReadySeconds: 1}}
    - {wait: 2}
    - {create: ReplicaSet old}
    - {patch: Deployment web, spec: {replicas: 0}}
    - {patch: Deployment web, spec: {<<: *third, replicas: 1}}
    - {delete: Deployment web, propagationPolicy: Foreground}
  deadline:
    steps:
    - {create: Deployment web, spec: {<<: *broken, progressDeadlineSeconds: 1}}
    - {wait: 4}
    - {patch: Deployment web, spec: {paused: true}}
    - {patch: Deployment web, spec: {paused: false, progressDeadlineSeconds: 2147483647, revisionHistoryLimit: 2147483647}}
    - {patch: Deployment web, spec: {<<: *second, strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 1%}}}}
    - {patch: Deployment web, spec: {<<: *third, strategy: {rollingUpdate: {maxUnavailable: 9}}}}
    - {patch: ReplicaSet 0, metadata: {finalizers: [example.com/hold]}}
    - {patch: Deployment web, spec: {progressDeadlineSeconds: 60, revisionHistoryLimit: 0}}
  stale-replica-sets:
    steps:
    - {create: Deployment web, faults: [hold replicasets.apps]}
    - {patch: Deployment web, spec: *second}
    - {patch: Deployment web, spec: *third}
    - {patch: Deployment web, spec: *second}
    - {patch: Deployment web, metadata: {annotations: {deprecated.deployment.rollback.to: "0", note: a}}, faults: [reject update replicasets.apps]}
    - {patch: Deployment web, spec: *broken}
    - {patch: Deployment web, spec: {<<: *first, strategy: {type: Recreate, rollingUpdate: null}}}
    - {patch: ReplicaSet 1, metadata: {annotations: {deployment.kubernetes.io/revision: "3"}}}
    - {patch: ReplicaSet 2, metadata: {annotations: {deployment.kubernetes.io/revision: "3"}}}
    - {patch: Deployment web, spec: {revisionHistoryLimit: 1}}
  foreign-pods:
    needs: []
    steps:
    - {create: Deployment web, spec: {strategy: {type: Recreate}}}
    - {create: ReplicaSet old, spec: {<<: *second, replicas: 0}}
    - {create: Pod bare}
    - create: Pod unknown
      metadata: {ownerReferences: [&old {apiVersion: apps/v1, kind: ReplicaSet, name: old, uid: of ReplicaSet old, controller: true}]}
      spec: {nodeName: absent}
    - {patch: Pod unknown, status: {phase: Unknown}}
    - {patch: Deployment web, spec: *third}
    - {lose-pod: {name: unknown}}
    - {patch: Pod bare, metadata: {ownerReferences: [{<<: *old, kind: Widget}]}}
    - {delete: Pod bare}
    - {patch: ReplicaSet old, status: {conditions: &conditions [{type: Audited, status: "True"}, {type: ReplicaFailure, status: "True"}]}}
    - {patch: ReplicaSet 2, status: {conditions: *conditions}}
    - {patch: ReplicaSet old, metadata: {ownerReferences: [{<<: *old, kind: Widget}]}}
    - {patch: ReplicaSet old, metadata: {ownerReferences: [{<<: *old, kind: Deployment, name: web}]}}
    - {delete: ReplicaSet old}
  three-active-sets:
    steps:
    - {create: Deployment web, spec: {replicas: 4, paused: true}}
    - {create: ReplicaSet a, spec: *second}
    - {create: ReplicaSet b, spec: *third}
    - {create: ReplicaSet c, spec: *broken}
    - {patch: ReplicaSet a, metadata: {annotations: {deployment.kubernetes.io/desired-replicas: "4294967295"}}}
    - {patch: Deployment web, spec: {replicas: 7}}
    - {patch: Deployment web, spec: {replicas: 4}}
    - {patch: Deployment web, spec: {paused: false}}
  long-name:
    steps:
    - create: Deployment aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
  restored-replica-sets:
    steps:
    - {create: ReplicaSet a, metadata: {annotations: {deployment.kubernetes.io/revision: "9"}}, spec: {<<: *second, replicas: 0}}
    - {create: ReplicaSet b, metadata: {annotations: {deployment.kubernetes.io/revision: "2"}}, spec: {<<: *third, replicas: 0}}
    - {create: ReplicaSet c}
    - {create: Deployment web}
    - {patch: Deployment web, metadata: {annotations: {deprecated.deployment.rollback.to: "0"}}}
    - {patch: Deployment web, spec: {revisionHistoryLimit: 1}}
  held-namespace:
    namespace: doomed
    replaces: [deployment-controller, replicaset-controller, daemonset-controller, statefulset-controller]
    needs: [namespace-controller]
    steps:
    - {create: Deployment web}
    - {create: DaemonSet agent, spec: &others {selector: {matchLabels: {app: web}}, template: *pod}}
    - {create: StatefulSet db, spec: *others}
    - {create: Pod held, metadata: {labels: null, finalizers: [example.com/hold]}}
    - {delete: Namespace doomed}
  long-history:
    steps:
    - {create: Deployment web, spec: {progressDeadlineSeconds: 2147483647}}
    - {patch: Deployment web, spec: *second}
    - {patch: Deployment web, spec: *broken}
    - {patch: Deployment web, spec: {replicas: 3}, faults: [reject update replicasets.apps]}
    - {patch: Deployment web, spec: *third, faults: [reject update replicasets.apps, reject update replicasets.apps 3]}
    - {patch: Deployment web, spec: {strategy: {type: Recreate, rollingUpdate: null}}}
    - {lose-pod: {selector: {app: web}}, faults: [fail-read list replicasets.apps]}
    - {create: ReplicaSet free, metadata: {labels: null}, spec: {replicas: 1}}
    - {patch: ReplicaSet free, spec: {replicas: 0}}
  unseen-replica-set:
    steps:
    - {create: Deployment web}
    - {patch: Deployment web, spec: *second, faults: [lose-response create replicasets.apps]}
    - {patch: Deployment web, metadata: {finalizers: [example.com/hold]}}
    - {delete: Deployment web}
    - {patch: Deployment web, metadata: {annotations: {note: a}}, faults: [reject update replicasets.apps]}
