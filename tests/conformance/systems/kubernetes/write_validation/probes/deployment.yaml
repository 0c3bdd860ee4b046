defaults: {replaces: [deployment-controller], needs: [replicaset-controller, garbage-collector-controller], nodes: 1, images: [broken=unready]}
templates:
  Pod: &pod
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: "web:1"}]}
  Deployment: &workload
    spec: {replicas: 2, selector: {matchLabels: {app: web}}, template: *pod}
probes:
  terminating-namespace:
    namespace: doomed
    needs: []
    steps:
    - {create: Deployment web, faults: [next-step create replicasets.apps]}
    - {delete: Namespace doomed}
    - {wait: 2}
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
