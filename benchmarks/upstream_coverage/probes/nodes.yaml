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
  silence:
    nodes: 1
    flags: [--node-startup-grace-period=1s]
    errors: true
    steps:
    - {create: Pod web}
    - {patch: Pod web, status: *running}
    - {create: Node mute, metadata: {labels: null}, status: null, rest: false}
    - {create: Node n-1, metadata: {labels: {kubernetes.io/os: linux, beta.kubernetes.io/os: other}}, rest: false}
    - {wait: 5}
    - {patch: Node n-1, status: *unready, rest: false}
    - {wait: 5}
    - {patch: Node n-1, status: {conditions: null}, rest: false}
    - {wait: 1}
    - {patch: Node n-1, status: *ready, rest: false}
    - {wait: 1}
    - {delete: Node mute, faults: [expire]}
  zones:
    flags: *patient
    steps:
    - {create: Node n-$i, repeat: 5}
    - {create: Node apart, metadata: {labels: {node.kubernetes.io/exclude-disruption: "", topology.kubernetes.io/zone: b}}}
    - {patch: Node n-$i, repeat: 3, status: *unready}
    - {wait: 1}
    - {patch: Node n-$i, repeat: 5, status: *unready}
    - {wait: 1}
    - {delete: Node n-5}
    - {patch: Node n-1, status: *ready}
    - {wait: 1}
    - {delete: Node n-4}
    - {patch: Node n-1, metadata: {labels: {topology.kubernetes.io/zone: c}}}
    - {wait: 1}
  tolerations:
    flags: *patient
    errors: true
    steps:
    - {create: Node n-1}
    - {create: Pod forever, spec: {tolerations: [{operator: Exists}]}}
    - {create: Pod long-$i, repeat: 3, spec: {tolerations: [{operator: Exists, effect: NoExecute, tolerationSeconds: 1000}]}}
    - {create: Pod never}
    - {create: Pod pending, spec: {nodeName: null, schedulerName: none}}
    - {patch: Node n-1, spec: {taints: [{key: a, effect: NoExecute}]}}
    - {patch: Pod long-1, spec: {tolerations: [{operator: Exists, effect: NoExecute, tolerationSeconds: 900}]}}
    - {lose-pod: {name: long-2}, faults: [expire]}
    - {patch: Node n-1, spec: {taints: null}}
    - {delete: Node n-1, faults: [expire]}
  collection:
    replaces: [pod-garbage-collector-controller]
    flags: [--terminated-pod-gc-threshold=1]
    steps:
    - {create: Node n-1, spec: {taints: [{key: node.kubernetes.io/out-of-service, effect: NoExecute}]}, status: *unready}
    - {create: Pod web-$i, repeat: 7}
    - {patch: Pod web-$i, repeat: 4, status: {phase: Failed}}
    - {patch: Pod web-2, status: {reason: Evicted}}
    - {create: Pod stray, spec: {nodeName: absent}}
    - {create: Pod pending, metadata: {finalizers: [example.com/hold]}, spec: {nodeName: null, schedulerName: none}}
    - {delete: Pod stray, rest: false}
    - {delete: Pod pending, rest: false}
    - {delete: Pod web-6, rest: false}
    - {delete: Pod web-7, rest: false}
    - {wait: 84, faults: [reject patch pods/status, reject delete pods]}
  ranges:
    replaces: [node-ipam-controller]
    flags: [--cluster-cidr=10.244.0.0/22, --service-cluster-ip-range=10.244.0.0/24]
    errors: true
    steps:
    - {create: Node own, spec: {podCIDR: 10.244.2.0/24}, faults: [down]}
    - {create: Node n-$i, repeat: 2}
    - {delete: Node n-1, faults: [expire]}
    - {create: Node outside, spec: {podCIDR: 10.9.0.0/24}}
    - {delete: Node outside}
    - {delete: Node n-2}
    - {create: Node denied, faults: [forbidden patch nodes]}
  dual-stack-ranges:
    replaces: [node-ipam-controller]
    flags: ["--cluster-cidr=10.244.0.0/16,fd00::/56"]
    steps:
    - {create: Node n-1}
  outage:
    flags: [--node-monitor-grace-period=1000s]
    steps:
    - {patch: Node node-1, metadata: {labels: {node.kubernetes.io/exclude-disruption: ""}}}
    - {create: Node n-1, metadata: {labels: {kubernetes.io/os: linux}}, spec: {unschedulable: true}, status: null}
    - {create: Pod web}
    - {patch: Pod web, status: {phase: Running, conditions: [{type: Initialized, status: "True"}, {type: Ready, status: "True"}]}}
    - {wait: 1}
    - {patch: Node n-1, status: *ready}
    - {wait: 1}
    - {patch: Node n-1, status: {conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2020-01-01T00:00:30Z"}]}}
    - {wait: 1}
    - {patch: Node n-1, status: *unready}
    - {create: Pod late}
    - {wait: 1}
    - {patch: Node n-1, spec: {unschedulable: false}, status: *ready}
    - {wait: 1}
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
  taken-ranges:
    replaces: [node-ipam-controller]
    flags: ["--service-cluster-ip-range=10.96.0.0/16,fd00:96::/112"]
    steps:
    - {create: Node n-1, metadata: {finalizers: [example.com/hold]}, faults: [down]}
    - {delete: Node n-1}
    - {create: Node both, spec: {podCIDRs: [10.244.9.0/24, "fd00::/64"], podCIDR: 10.244.9.0/24}}
    - {delete: Node both}
    - {create: Node brief, faults: [next-step patch nodes]}
    - {delete: Node brief}
  ipv6-ranges:
    replaces: [node-ipam-controller]
    nodes: 0
    flags: ["--cluster-cidr=fd00::/56"]
    steps:
    - {create: Node own, spec: {podCIDR: "fd00:0:0:1::/64"}}
    - {create: Node n-1}
    - {delete: Node own}
  narrow-ipv6-ranges:
    replaces: [node-ipam-controller]
    nodes: 0
    flags: ["--cluster-cidr=fd00::/62", --node-cidr-mask-size=65]
    steps:
    - {create: Node n-$i, repeat: 3}
  lost-conditions:
    flags: *patient
    steps:
    - {create: Node n-1}
    - {wait: 1}
    - {patch: Node n-1, status: {conditions: null}}
    - {wait: 1}
    - {create: Pod early}
    - {patch: Node n-1, status: *unready}
    - {wait: 1}
    - {create: Pod web, spec: {tolerations: [{operator: Exists}]}, faults: [expire 2]}
    - {patch: Pod web, status: *running, faults: [reject update pods/status]}
    - {patch: Node n-1, spec: {unschedulable: true}, faults: [fail-read get nodes]}
    - {delete: Node n-1}
    - {create: Node n-2}
    - {patch: Node n-2, spec: {unschedulable: true}, faults: [next-step get nodes]}
    - {patch: Node n-2, spec: {taints: [{key: node.kubernetes.io/unschedulable, effect: NoSchedule}]}}
    - {patch: Node n-2, spec: {unschedulable: false}, faults: [next-step get nodes]}
    - {patch: Node n-2, spec: {taints: null}}
    - {create: Node n-3}
    - {create: Pod brief, spec: {nodeName: n-3}}
    - {patch: Pod brief, status: *running}
    - {lose-pod: {name: brief}, faults: [hold pods 3]}
    - {patch: Node n-3, status: *unready}
    - {wait: 1}
  queued-nodes:
    flags: [--node-monitor-grace-period=1000s, --node-eviction-rate=0.3]
    steps:
    - {create: Node n-$i, repeat: 9}
    - {wait: 1}
    - {patch: Node n-$i, repeat: 4, status: *unready, rest: false}
    - {wait: 1, rest: false}
    - {delete: Node n-2, rest: false}
    - {patch: Node n-3, status: {conditions: null}, rest: false}
    - {patch: Node n-4, status: {conditions: null}, rest: false}
    - {wait: 14}
