# A parallel StatefulSet grows, updates and shrinks beside pods that have ended or are terminating.
replaces: [statefulset-controller]
nodes: 1
steps:
- create:
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web, track: first}, annotations: {example.com/first: a}, finalizers: [example.com/hold]}
        spec: {containers: [{name: app, image: stays}], enableServiceLinks: false, terminationGracePeriodSeconds: 100000}
      replicas: 3
      podManagementPolicy: Parallel
  optional: true
- patch:
    apiVersion: v1
    kind: Pod
    metadata: {name: web-0}
    status: {phase: Succeeded, conditions: [{type: Ready, status: 'False'}]}
  optional: true
  rest: false
- delete: {apiVersion: v1, kind: Pod, metadata: {name: web-1}}
  optional: true
- patch:
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: {name: web}
    spec:
      replicas: 4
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
    kind: StatefulSet
    metadata: {name: web}
    spec:
      replicas: 1
      template:
        metadata: {labels: {app: web, track: first, version: null}, annotations: {example.com/first: a, example.com/second: null}}
        spec: {containers: [{name: app, image: app, args: [first]}], enableServiceLinks: false, hostAliases: null}
  optional: true
