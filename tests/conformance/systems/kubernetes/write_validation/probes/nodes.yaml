defaults: {replaces: [node-lifecycle-controller, taint-eviction-controller], needs: [], nodes: 1}
templates:
  Node:
    metadata: {labels: {topology.kubernetes.io/zone: a}}
    status: &ready {conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2020-01-01T00:00:00Z"}]}
  Pod: {spec: {nodeName: n-1, containers: [{name: web, image: web}]}}
anchors:
- &unready {conditions: [{type: Ready, status: "False", lastHeartbeatTime: "2020-01-01T00:01:00Z", lastTransitionTime: "2020-01-01T00:01:00Z"}]}
- &running {phase: Running, conditions: [{type: Ready, status: "True"}]}
- &patient [--node-monitor-grace-period=1000s, --large-cluster-size-threshold=4]
probes:
  dual-stack-ranges:
    replaces: [node-ipam-controller]
    flags: ["--cluster-cidr=10.244.0.0/16,fd00::/56"]
    steps:
    - {create: Node n-1}
  failed-taints:
    flags: *patient
    steps:
    - {create: Node n-1, metadata: {labels: {kubernetes.io/os: linux}}, faults: [reject patch nodes]}
    - {patch: Node n-1, spec: {unschedulable: true}, faults: [touch patch nodes]}
    - {patch: Node n-1, spec: {unschedulable: false}, faults: [touch patch nodes]}
    - {patch: Node n-1, metadata: {labels: {kubernetes.io/os: other}}, faults: [fail-read get nodes]}
    - {patch: Node n-1, status: *unready, rest: false}
    - {wait: 2, faults: [reject patch nodes 2, reject patch nodes 3]}
    - {create: Pod web, spec: {tolerations: [{operator: Exists}]}, faults: [hold pods 2]}
    - {patch: Pod web, status: *running}
    - {delete: Node n-1}
    - {create: Pod late}
  ipv6-ranges:
    replaces: [node-ipam-controller]
    nodes: 0
    flags: ["--cluster-cidr=fd00::/56"]
    steps:
    - {create: Node own, spec: {podCIDR: "fd00:0:0:1::/64"}}
    - {create: Node n-1}
    - {delete: Node own}
