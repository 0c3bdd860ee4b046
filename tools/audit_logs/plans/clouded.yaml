# A node gets its route, and a Service its load balancer, until it is deleted. A second node gets no route, and loses its instance.
logged: [nodes, services]
steps:
- cloud: {Instances: {one: &one {ProviderID: "demo://one", Address: 192.0.2.1}, two: {ProviderID: "demo://two", Address: 192.0.2.2}}}
- wait: 15
- request:
    method: POST
    path: /api/v1/nodes
    body:
      metadata: {name: one}
      spec: {podCIDR: 10.244.1.0/24, providerID: "demo://one"}
      status: &ready {conditions: [{type: Ready, status: "True"}]}
- create: {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {type: LoadBalancer, ports: [{port: 80}]}}
- request: {method: DELETE, path: /api/v1/namespaces/default/services/web}
- cloud: {Refuse: [CreateRoute]}
- request:
    method: POST
    path: /api/v1/nodes
    body: {metadata: {name: two}, spec: {podCIDR: 10.244.2.0/24, providerID: "demo://two"}, status: *ready}
- cloud: {Instances: {one: *one}}
- request:
    method: PATCH
    path: /api/v1/nodes/two/status
    content_type: application/strategic-merge-patch+json
    body: {status: {conditions: [{type: Ready, status: "False"}]}}
- wait: 7
- request: {method: DELETE, path: /api/v1/nodes/one}
