# Nodes without machines get their ranges from the controller manager. A Service wants a load balancer. All are deleted.
logged: [nodes, services]
flags: {allocate-node-cidrs: "true", cluster-cidr: 10.244.0.0/16}
steps:
- create: {apiVersion: v1, kind: Node, metadata: {name: bare-1}}
- create: {apiVersion: v1, kind: Node, metadata: {name: bare-2}}
- create: {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {type: LoadBalancer, ports: [{port: 80}]}}
- request: {method: DELETE, path: /api/v1/namespaces/default/services/web}
- request: {method: DELETE, path: /api/v1/nodes/bare-1}
- request: {method: DELETE, path: /api/v1/nodes/bare-2}
