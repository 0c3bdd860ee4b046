# One pod takes so much local storage and so many huge pages that others wait for each.
replaces: [kube-scheduler]
nodes: 1
steps:
- patch:
    apiVersion: v1
    kind: Node
    metadata: {name: node-1}
    status: {capacity: {example.com/device: '4', hugepages-2Mi: 8Mi}, allocatable: {example.com/device: '4', hugepages-2Mi: 8Mi}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-1}
    spec: {containers: [{name: app, image: app, resources: {limits: {ephemeral-storage: 75Gi, hugepages-2Mi: 6Mi, memory: 1Mi}}}]}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-2}
    spec: {containers: [{name: app, image: app, resources: {limits: {ephemeral-storage: 50Gi}}}]}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-3}
    spec: {containers: [{name: app, image: app, resources: {limits: {hugepages-2Mi: 4Mi, memory: 1Mi}}}]}
  optional: true
