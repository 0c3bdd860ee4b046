# Nodes and pods are written as a kubelet would, so that each has a chosen zone, capacity and readiness.
defaults: {replaces: [endpointslice-controller], needs: [endpoints-controller], nodes: 0}
templates:
  Node: {status: {allocatable: {cpu: "4"}, conditions: [{type: Ready, status: "True"}]}}
  Pod:
    metadata: {labels: {app: web}}
    spec: {nodeName: node-1, containers: [{name: web, image: web}]}
  Service:
    metadata: {annotations: {service.kubernetes.io/topology-mode: Auto}}
    spec: {selector: {app: web}, ports: [{port: 80}]}
anchors:
- &ready {phase: Running, podIP: 10.1.0.$i, podIPs: [{ip: 10.1.0.$i}], conditions: [{type: Ready, status: "True"}]}
- &zoned {labels: {topology.kubernetes.io/zone: zone-$i}}
probes:
  shares:
    steps:
    - {create: Node node-$i, repeat: 3, metadata: *zoned, rest: false}
    - {create: Node master, metadata: {labels: {node-role.kubernetes.io/control-plane: ""}}, rest: false}
    - {create: Node old-master, metadata: {labels: {node-role.kubernetes.io/master: ""}}, rest: false}
    - {create: Node joining, status: {conditions: null}, rest: false}
    - {create: Pod web-$i, repeat: 8, rest: false}
    - {patch: Pod web-$i, repeat: 2, status: *ready}
    - {create: Service web}
    - {patch: Pod web-$i, repeat: 4, status: *ready}
    - {patch: Pod web-$i, repeat: 8, status: *ready, rest: false}
    - {patch: Pod web-1, status: {conditions: null}}
    - {patch: Pod web-2, status: {conditions: null}}
    - {patch: Service web, metadata: {annotations: {note: a}}}
    - {create: Node small, metadata: {labels: {topology.kubernetes.io/zone: zone-1}}, status: {allocatable: {cpu: 100m}}}
    - {patch: Node node-3, status: {conditions: [{type: Ready, status: "False"}]}}
    - {patch: Service web, metadata: {annotations: {note: b}}}
    - {create: Node large, metadata: {labels: {topology.kubernetes.io/zone: zone-2}}, status: {allocatable: {cpu: "5"}}}
    - {patch: Node node-3, status: {conditions: [{type: Ready, status: "True"}]}}
    - {delete: Node large}
    - {patch: Service web, metadata: {labels: {tier: a}}}
    - {create: Node zoneless}
    - {delete: Node zoneless}
    - {patch: Service web, metadata: {annotations: {note: c}}}
    - {create: Pod stray, spec: {nodeName: master}, rest: false}
    - {patch: Pod stray, status: {<<: *ready, podIP: 10.1.1.1, podIPs: [{ip: 10.1.1.1}]}}
    - {lose-pod: {name: stray}}
    - {patch: Service web, metadata: {annotations: null}}
  two-slices:
    steps:
    - {create: Node node-$i, repeat: 2, metadata: *zoned, rest: false}
    - {create: Pod web-$i, repeat: 3, spec: {containers: [{name: web, image: web, ports: [{name: http, containerPort: 81}]}]}, rest: false}
    - {create: Pod web-4, spec: &other {nodeName: node-2, containers: [{name: web, image: web, ports: [{name: http, containerPort: 82}]}]}, rest: false}
    - {create: Pod web-5, spec: *other, rest: false}
    - {create: Pod web-6, spec: *other, rest: false}
    - {patch: Pod web-$i, repeat: 4, status: *ready}
    - {create: Service web, spec: {ports: [{port: 80, targetPort: http}]}}
    - {patch: Pod web-$i, repeat: 6, status: *ready}
    - {patch: Pod web-6, status: {conditions: null}, rest: false}
    - {patch: Pod web-5, status: {conditions: null}}
    - {patch: Pod web-1, status: {conditions: null}}
    - {patch: Pod web-2, status: {conditions: null}}
    - {patch: Node node-2, metadata: {labels: {topology.kubernetes.io/zone: zone-1}}}
