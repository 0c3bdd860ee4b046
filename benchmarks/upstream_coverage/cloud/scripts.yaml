# Each step is a list of the actions of traces/real/controllers. Three initialized nodes exist from the start.
anchors:
- &instances
  node-1: {ProviderID: "demo://node-1", Address: 192.0.2.1}
  node-2: {ProviderID: "demo://node-2", Address: 192.0.2.2}
  node-3: {ProviderID: "demo://node-3", Address: 192.0.2.3}
- &uninitialized {key: node.cloudprovider.kubernetes.io/uninitialized, value: "true", effect: NoSchedule}
- &join {do: node, registers: true, taints: [*uninitialized]}
- &node {do: patch, kind: Node}
- &web {do: patch, kind: Service, name: web}
- &balancer {type: LoadBalancer, ports: [{port: 80, nodePort: 30080}]}
- &create {do: create, object: {kind: Service, metadata: {name: web}, spec: *balancer}}
- &delete {do: delete, kind: Service, name: web}
- &release {<<: *web, patch: {metadata: {finalizers: null}}}
- &recover {do: cloud, set: {Refuse: []}}
- &backoff {do: wait, seconds: 22}
scripts:
  initialization:
    steps:
    - - {<<: *join, name: typed}
      - {<<: *join, name: zonal}
      - {<<: *join, name: regional}
      - {<<: *join, name: labelled}
      - {<<: *join, name: misaddressed}
      - {<<: *join, name: without-id}
      - {<<: *join, name: own-id, labels: {rack: "1"}, spec: {providerID: "demo://own-id"}}
      - {<<: *join, name: absent}
    - - {do: delete, kind: Node, name: absent}
      - do: cloud
        set:
          Refuse: [InstanceMetadata]
          Instances:
            <<: *instances
            typed: {ProviderID: "demo://typed", Type: small}
            zonal: {ProviderID: "demo://zonal", Zone: zone-b}
            regional: {ProviderID: "demo://regional", Region: region-2}
            labelled: {ProviderID: "demo://labelled", Labels: {rack: "2", node.kubernetes.io/rack: "2"}}
            misaddressed: {ProviderID: "demo://misaddressed", Address: 192.0.2.8}
            without-id: {Type: small}
            own-id: {Labels: {rack: "2"}}
      - {<<: *node, name: typed, patch: &unlabel {metadata: {labels: null}}}
      - {<<: *node, name: zonal, patch: *unlabel}
      - {<<: *node, name: regional, patch: *unlabel}
      - {<<: *node, name: labelled, patch: *unlabel}
      - {<<: *node, name: node-3, patch: *unlabel}
      - {<<: *node, name: misaddressed, patch: &provide {metadata: {annotations: {alpha.kubernetes.io/provided-node-ip: 192.0.2.1}}}}
    - [*recover, {do: wait, seconds: 45}]
    - - {<<: *node, name: node-1, patch: *provide}
      - {<<: *node, name: node-2, patch: {metadata: {labels: {failure-domain.beta.kubernetes.io/zone: zone-c, beta.kubernetes.io/instance-type: large}}}}
    - - do: cloud
        set:
          Instances:
            node-1: {ProviderID: "demo://node-1", Address: 192.0.2.101}
            node-2: {ProviderID: "demo://node-2", Address: 192.0.2.102}
            node-3: {ProviderID: "demo://node-3", Addresses: [{type: ExternalIP, address: 198.51.100.3}]}
  lifecycle:
    steps: &lifecycle
    - - do: cloud
        set:
          Instances:
            <<: *instances
            node-4: {ProviderID: "demo://node-4", Type: small, Zone: zone-a, Region: region-1, Address: 192.0.2.4, Shutdown: true}
            node-5: {ProviderID: "demo://node-5", Type: large, Zone: zone-a, Address: 192.0.2.5}
            node-6: {ProviderID: "demo://node-6", Shutdown: true}
      - {<<: *join, name: node-4, taints: [*uninitialized, {key: dedicated, effect: NoSchedule}]}
      - {<<: *join, name: node-5, spec: {providerID: "other://5"}}
      - {do: node, registers: true, name: node-6}
      - {<<: *join, name: node-7}
      - {<<: *join, name: node-8, spec: {providerID: "demo://node-8"}}
    - [{do: cloud, set: {Refuse: [InstanceExists, InstanceMetadata]}}, {do: node, name: node-6, kubelet: not ready}]
    - [{do: cloud, set: {Refuse: [InstanceShutdown]}}]
    - [*recover]
    - [{do: node, name: node-6, kubelet: returns}]
    - [{do: node, name: node-4, kubelet: not ready}]
    - [{do: cloud, set: {Instances: *instances}}]
    - [{do: node, name: node-6, kubelet: not ready}]
    - [{do: node, name: node-7, kubelet: not ready}]
  legacy-lifecycle:
    flags: {provider-legacy: "true"}
    steps: *lifecycle
  routes:
    steps:
    - - {do: cloud, set: {Refuse: [ListRoutes]}}
      - {do: node, registers: true, name: node-4, spec: {podCIDR: 10.244.4.0/24}}
      - {do: node, registers: true, name: without-range}
    - [{do: cloud, set: {Refuse: [CreateRoute]}}]
    - [*recover]
    - - do: cloud
        set:
          Refuse: [DeleteRoute]
          Routes:
          - {CIDR: 10.244.1.0/24, Node: node-1, Blackhole: true}
          - {CIDR: 10.244.7.0/24, Node: without-range}
          - {CIDR: 10.244.8.0/24}
          - {CIDR: 10.244.9.0/24, Node: node-2}
          - {CIDR: 10.244.0.0/15, Node: gateway}
          - {CIDR: 192.168.0.0/24, Node: gateway}
    - [*recover]
    - [{do: delete, kind: Node, name: node-4}]
  service-fields:
    steps:
    - [{do: create, object: {kind: Service, metadata: {name: web, finalizers: [example.com/hold]}, spec: *balancer}}]
    - [{<<: *web, patch: {spec: {loadBalancerSourceRanges: [192.0.2.0/24]}}}]
    - [{<<: *web, patch: {spec: {sessionAffinity: ClientIP}}}]
    - [{<<: *web, patch: {spec: {sessionAffinityConfig: {clientIP: {timeoutSeconds: 60}}}}}]
    - [{<<: *web, patch: {spec: {loadBalancerIP: 192.0.2.50}}}]
    - [{<<: *web, patch: {spec: {externalIPs: [192.0.2.60]}}}]
    - [{<<: *web, patch: {spec: {externalIPs: [192.0.2.61]}}}]
    - [{<<: *web, patch: {metadata: {annotations: {example.com/idle: "60"}}}}]
    - [{<<: *web, patch: {metadata: {labels: {app: web}}}}]
    - [{<<: *web, patch: {spec: {externalTrafficPolicy: Local}}}]
    - [{<<: *web, patch: {spec: {ports: [&named {name: a, port: 80, nodePort: 30080}]}}}]
    - [{<<: *web, patch: {spec: {ports: [{<<: *named, appProtocol: http}]}}}]
    - [{<<: *web, patch: {spec: {ports: [{<<: *named, appProtocol: http, targetPort: 8080}]}}}]
    - [{<<: *web, patch: {spec: {ports: [{<<: *named, nodePort: 30081}]}}}]
    - [{<<: *web, patch: {spec: {ports: [{<<: *named, port: 81}]}}}]
    - [{<<: *web, patch: {spec: {ports: [{<<: *named, port: 81, protocol: UDP}]}}}]
    - [{<<: *web, patch: {spec: {ports: [*named, {name: b, port: 443}]}}}]
    - [{<<: *web, patch: {spec: {type: NodePort, loadBalancerSourceRanges: null}}}]
    - [{<<: *web, patch: {spec: {type: LoadBalancer}}}]
    - [*delete]
  backends:
    steps:
    - [*create]
    - [{do: node, registers: true, name: node-4}]
    - [{<<: *node, name: node-4, patch: {spec: {providerID: "demo://node-4"}}}]
    - [{<<: *node, name: node-4, patch: {spec: {taints: [{key: ToBeDeletedByClusterAutoscaler, effect: NoSchedule}]}}}]
    - [{<<: *node, name: node-1, patch: {metadata: {labels: {node.kubernetes.io/exclude-from-external-load-balancers: ""}}}}]
    - [{do: delete, kind: Node, name: node-4}]
    - [{<<: *node, name: node-1, patch: {metadata: {labels: {node.kubernetes.io/exclude-from-external-load-balancers: "false"}}}}]
    - [{do: cloud, set: {Refuse: [UpdateLoadBalancer]}}, {do: delete, kind: Node, name: node-3}]
    - [{do: cloud, set: {Refuse: [UpdateLoadBalancer, GetLoadBalancer]}}, {do: delete, kind: Node, name: node-2}]
    - [{<<: *web, patch: {spec: {type: NodePort}}}, {do: wait, seconds: 2}, {do: node, registers: true, name: node-5}]
    - [*release, *delete, *recover, *backoff]
  service-deletions:
    steps:
    - - {do: cloud, set: {Refuse: [EnsureLoadBalancer]}}
      - *create
      - {do: wait, seconds: 7}
      - {do: node, registers: true, name: node-4}
    - [{do: cloud, set: {Refuse: [EnsureLoadBalancerDeleted]}}, *release, *delete, {do: wait, seconds: 8}]
    - [*recover, *backoff]
    - [*create]
    - [*release, *delete]
    - [{do: cloud, set: {Refuse: [EnsureLoadBalancerDeleted]}}, *create]
    - [*recover, *backoff]
    - [*release, {<<: *web, patch: {spec: {type: NodePort}}}]
    - [{<<: *web, patch: {spec: {type: LoadBalancer}}}]
    - [{do: cloud, set: {Refuse: [EnsureLoadBalancerDeleted]}}, *delete]
    - [*recover, *backoff]
  rejected-writes:
    steps:
    - - {do: cloud, set: {Instances: {<<: *instances, node-4: {ProviderID: "demo://node-4", Type: not a label}}}}
      - {<<: *join, name: node-4}
    - - do: create
        object: {kind: Service, metadata: {name: restored, finalizers: [service.kubernetes.io/load-balancer-cleanup]}, spec: {ports: [{port: 80}]}}
    - [{do: create, object: {kind: Service, metadata: {name: web, finalizers: [example.com/hold]}, spec: *balancer}}]
    - [*delete]
    - [{<<: *web, patch: {metadata: {annotations: {example.com/idle: "60"}}}}]
    - [*release, *backoff]
  ambiguous-addresses:
    steps:
    - - {<<: *node, name: node-1, patch: {metadata: {annotations: {alpha.kubernetes.io/provided-node-ip: 192.000.2.01}}}}
      - {<<: *node, name: node-2, patch: {metadata: {annotations: {alpha.kubernetes.io/provided-node-ip: "::ffff:192.0.2.2"}}}}
    - - do: cloud
        set:
          Instances:
            node-1: {Addresses: [{type: ExternalIP, address: 198.51.100.1}, {type: InternalIP, address: 192.0.2.1}]}
            node-2: {Addresses: [{type: ExternalIP, address: 198.51.100.2}, {type: InternalIP, address: 192.0.2.2}]}
