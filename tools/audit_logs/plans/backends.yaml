# A load balancer gets a second backend. Then the cloud refuses to remove that. The controller reports both calls in Events.
logged: [services, events]
bodies: [events]
steps:
- cloud: {Instances: {one: {ProviderID: "demo://one", Address: 192.0.2.1}, two: {ProviderID: "demo://two", Address: 192.0.2.2}}}
- wait: 15
- request:
    method: POST
    path: /api/v1/nodes
    body: {metadata: {name: one}, spec: {providerID: "demo://one"}, status: &ready {conditions: [{type: Ready, status: "True"}]}}
- create: {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {type: LoadBalancer, ports: [{port: 80}]}}
- request: {method: POST, path: /api/v1/nodes, body: {metadata: {name: two}, spec: {providerID: "demo://two"}, status: *ready}}
- cloud: {Refuse: [UpdateLoadBalancer]}
- request: {method: DELETE, path: /api/v1/nodes/two}
- request: {method: DELETE, path: /api/v1/namespaces/default/services/web}
- request: {method: DELETE, path: /api/v1/nodes/one}
