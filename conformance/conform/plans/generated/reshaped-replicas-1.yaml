# A ReplicaSet changes its size and the fields of its template at once, beside pods that have ended or are terminating.
replaces: [replicaset-controller]
nodes: 1
steps:
- create:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web, track: first}, annotations: {example.com/first: a}, finalizers: [example.com/hold]}
        spec: {containers: [{name: app, image: stays}], enableServiceLinks: false, terminationGracePeriodSeconds: 100000}
      replicas: 3
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {}, status: {phase: Succeeded, conditions: [{type: Ready, status: 'False'}]}}
  select: {labels: {}, index: 1}
  optional: true
  rest: false
- delete: {apiVersion: v1, kind: Pod, metadata: {}}
  select: {labels: {}, index: 2}
  optional: true
- patch:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata: {name: web}
    spec:
      replicas: 5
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
- patch:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata: {name: web}
    spec:
      replicas: 2
      template:
        metadata: {labels: {app: web, track: first, version: null}, annotations: {example.com/first: a, example.com/second: null}}
        spec: {containers: [{name: app, image: app, args: [first]}], enableServiceLinks: false, hostAliases: null}
  optional: true
