# The slices of a Service without a selector mirror the Endpoints that its user writes.
replaces: [endpointslice-mirroring-controller]
nodes: 1
steps:
- create: {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {ports: [{name: a, port: 80}]}}
  optional: true
- apply:
    apiVersion: v1
    kind: Endpoints
    metadata: {name: web}
    subsets: [{notReadyAddresses: [{ip: 192.0.2.2}], ports: [{name: a, port: 81, protocol: UDP}]}]
  optional: true
- patch: {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}}}
  optional: true
- delete: {apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {}}
  select: {labels: {}, index: 0}
  optional: true
- delete: {apiVersion: v1, kind: Endpoints, metadata: {name: web}}
  optional: true
- patch: {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: null}}
  optional: true
- apply:
    apiVersion: v1
    kind: Endpoints
    metadata: {name: web}
    subsets: [{addresses: [{ip: 192.0.2.1}], ports: [{name: a, port: 80, appProtocol: http}]}]
  optional: true
- delete: {apiVersion: v1, kind: Endpoints, metadata: {name: web}}
  optional: true
- apply:
    apiVersion: v1
    kind: Endpoints
    metadata: {name: web}
    subsets: [{notReadyAddresses: [{ip: 192.0.2.1, nodeName: node-1}], ports: [{name: a, port: 80}]}]
  optional: true
- apply:
    apiVersion: v1
    kind: Endpoints
    metadata: {name: web}
    subsets: [{addresses: [{ip: 192.0.2.2}], ports: [{name: a, port: 81, protocol: UDP}]}]
  optional: true
