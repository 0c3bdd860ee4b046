- kind: EndpointSlice
  object: {addressType: FQDN, endpoints: [{addresses: [a.example]}]}
  at: endpoints[0]
  cases:
    - valid: {addresses: !repeat [100, a.example.], hints: {forZones: [{name: A}]}}
    - addresses TooMany: {addresses: !repeat [101, a.example]}
    - addresses[0] Required; addresses[1] Invalid: {addresses: ["", A.example]}
    - hints.forZones TooMany: {hints: {forZones: !repeat [9, {name: a}]}}
    - hints.forZones[0].name Invalid; hints.forNodes[0].name Invalid: {hints: {forZones: [{name: a b}], forNodes: [{name: A}]}}

- kind: Endpoints
  at: subsets[0]
  cases:
    - addresses[0].hostname Invalid; ports[0].appProtocol Invalid: {addresses: [{ip: 192.0.2.1, hostname: A}], ports: [{port: 1, appProtocol: a b}]}

- kind: Ingress
  at: spec.rules[0].http.paths[0]
  with: {pathType: Prefix, backend: {service: {name: a, port: {number: 80}}}}
  cases:
    - path Invalid: {path: /a//b}
    - path Invalid: {path: /a/..}
    - valid: {path: /a//b, pathType: ImplementationSpecific}

- kind: IngressClass
  object: {spec: {controller: example.com/a, parameters: {kind: a, name: a}}}
  at: spec.parameters
  cases:
    - scope NotSupported: {scope: a}
    - namespace Invalid: {scope: Namespace, namespace: A}

- kind: NetworkPolicy
  at: spec.ingress[0].from[0].ipBlock
  cases:
    - except[0] Invalid; except[1] Invalid; except[2] Invalid: {cidr: 10.0.0.0/8, except: [a, 10.0.0.0/8, 192.0.2.0/24, 10.0.0.0/9]}

- kind: Service
  object: {spec: {type: LoadBalancer, externalTrafficPolicy: Local, healthCheckNodePort: 30001, ports: [{port: 80}]}}
  update: object
  at: spec
  cases:
    - valid: {externalTrafficPolicy: Cluster}
    - healthCheckNodePort Forbidden: {healthCheckNodePort: 30002}

- kind: ServiceCIDR
  at: spec
  cases:
    - cidrs Required: {}
    - cidrs Invalid: {cidrs: !repeat [3, 10.0.0.0/24]}
    - valid: {cidrs: [10.0.0.0/24, "fd00::/112"]}

- kind: IPAddress
  cases:
    - metadata.name Invalid; spec.parentRef Required: {metadata: {name: "2001:db8:0::1"}}

- kind: Node
  at: spec
  cases:
    - podCIDRs Invalid; metadata.taints[0].value Invalid: {podCIDRs: [10.0.0.0/24, 10.0.1.0/24], taints: [{key: a, value: a b, effect: NoSchedule}]}
    - valid: {podCIDRs: ["fd00::/112", 10.0.0.0/24]}

- kind: Node
  update: status
  at: status
  cases:
    - addresses[1] Duplicate: {addresses: !repeat [2, {type: Hostname, address: a}]}
