# A DaemonSet changes its strategy and the fields of its template at once, beside pods that stay, and is refused a revision.
replaces: [daemonset-controller]
nodes: 4
steps:
- create:
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web, track: first}, annotations: {example.com/first: a}, finalizers: [example.com/hold]}
        spec: {containers: [{name: app, image: stays}], enableServiceLinks: false, terminationGracePeriodSeconds: 100000}
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {}, status: {phase: Succeeded, conditions: [{type: Ready, status: 'False'}]}}
  select: {labels: {}, index: 0}
  optional: true
  rest: false
- delete: {apiVersion: v1, kind: Pod, metadata: {}}
  select: {labels: {}, index: 2}
  optional: true
- patch:
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: web}
    spec:
      updateStrategy: {rollingUpdate: {maxUnavailable: 3}}
      template:
        metadata:
          labels: {track: null, version: v2}
          annotations: {example.com/first: null, example.com/second: b}
          finalizers: null
        spec:
          containers: [{name: app, image: 'app:2', env: [{name: MODE, value: second}]}, {name: helper, image: app}]
          enableServiceLinks: null
          hostAliases: [{ip: 192.0.2.1, hostnames: [peer]}]
          terminationGracePeriodSeconds: null
  optional: true
  rest: false
- add-node: {name: node-5}
  optional: true
- delete: {apiVersion: apps/v1, kind: ControllerRevision, metadata: {}}
  select: {labels: {}, index: 1}
  optional: true
- create:
    apiVersion: v1
    kind: ResourceQuota
    metadata: {name: dependents}
    spec:
      hard: {count/replicasets.apps: '0', count/controllerrevisions.apps: '0', count/jobs.batch: '0', persistentvolumeclaims: '0'}
  optional: true
- patch:
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: web}
    spec:
      updateStrategy: {rollingUpdate: {maxUnavailable: 100%}}
      template:
        metadata: {labels: {app: web, track: first, version: null}, annotations: {example.com/first: a, example.com/second: null}}
        spec: {containers: [{name: app, image: app, args: [first]}], enableServiceLinks: false, hostAliases: null}
  optional: true
