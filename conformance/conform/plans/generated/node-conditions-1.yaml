# The taints of a node follow the failures and the recoveries that it reports.
replaces: [node-lifecycle-controller]
nodes: 1
steps:
- patch:
    apiVersion: v1
    kind: Node
    metadata: {name: node-1}
    status: {conditions: [{type: Ready, status: 'False'}, {type: MemoryPressure, status: 'True'}]}
  optional: true
- patch:
    apiVersion: v1
    kind: Node
    metadata: {name: node-1}
    status: {conditions: [{type: Ready, status: 'True'}, {type: MemoryPressure, status: 'True'}]}
  optional: true
