defaults: {replaces: [endpoints-controller, endpointslice-controller], needs: [], nodes: 1}
templates:
  Node: {metadata: {labels: {topology.kubernetes.io/zone: a}}}
  Pod:
    metadata: {labels: {app: web}}
    spec: {nodeName: node, containers: [{name: web, image: web, ports: [{name: http, containerPort: 8080}]}]}
  Service:
    spec: {selector: {app: web}, ports: [{name: http, port: 80, targetPort: http}]}
anchors:
- &ready {phase: Running, podIP: 10.1.0.$i, podIPs: [{ip: 10.1.0.$i}], conditions: [{type: Ready, status: "True"}]}
- &slice {select: {labels: {kubernetes.io/service-name: web}}}
probes:
  tampering:
    patience: 20
    steps:
    - {create: Node node, rest: false}
    - {create: Pod web-$i, repeat: 2, rest: false}
    - {patch: Pod web-$i, repeat: 2, status: *ready, rest: false}
    - {create: Service web}
    - {patch: EndpointSlice 0, <<: *slice, endpoints: [{addresses: [10.9.0.1]}]}
    - {patch: EndpointSlice 0, <<: *slice, metadata: {ownerReferences: null}, endpoints: []}
    - create: EndpointSlice other-family
      metadata: {labels: {kubernetes.io/service-name: web, endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io}}
      addressType: IPv6
      faults: [reject delete endpointslices.discovery.k8s.io]
    - {create: EndpointSlice nameless, metadata: {labels: {endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io}}, addressType: IPv4}
    - {delete: EndpointSlice 0, <<: *slice, faults: [expire 3]}
    - {delete: Endpoints web}
    - {lose-pod: {name: web-1}}
    - {delete: Node node, faults: [expire], rest: false}
    - {patch: Service web, metadata: {labels: {tier: front}}}
    - {patch: Service web, spec: {publishNotReadyAddresses: true}}
    - {patch: EndpointSlice 0, <<: *slice, metadata: {labels: {kubernetes.io/service-name: other}}}
    - {delete: Service web, faults: [expire]}
    - {create: Endpoints leftover, faults: [down 2]}
    - {create: Endpoints lock, metadata: {annotations: {control-plane.alpha.kubernetes.io/leader: "{}"}}}
  closed-namespace:
    steps:
    - {create: Namespace team}
    - {create: Service web, metadata: {namespace: team}, faults: [hold services 2]}
    - {delete: Namespace team}
  # Each port has its own pod and 60 shared ones, so 20 subsets have 1,220 addresses.
  over-capacity:
    replaces: [endpoints-controller]
    steps:
    - create: Pod web-$i
      repeat: 60
      spec:
        containers:
        - name: web
          image: web
          ports:
          - {name: p1, containerPort: 1}
          - {name: p2, containerPort: 2}
          - {name: p3, containerPort: 3}
          - {name: p4, containerPort: 4}
          - {name: p5, containerPort: 5}
          - {name: p6, containerPort: 6}
          - {name: p7, containerPort: 7}
          - {name: p8, containerPort: 8}
          - {name: p9, containerPort: 9}
          - {name: p10, containerPort: 10}
          - {name: p11, containerPort: 11}
          - {name: p12, containerPort: 12}
          - {name: p13, containerPort: 13}
          - {name: p14, containerPort: 14}
          - {name: p15, containerPort: 15}
          - {name: p16, containerPort: 16}
          - {name: p17, containerPort: 17}
          - {name: p18, containerPort: 18}
          - {name: p19, containerPort: 19}
          - {name: p20, containerPort: 20}
    - {patch: Pod web-$i, repeat: 60, status: {podIP: 10.1.0.$i}}
    - {create: Pod own-$i, repeat: 20, spec: {containers: [{name: web, image: web, ports: [{name: p$i, containerPort: $i}]}]}}
    - {patch: Pod own-$i, repeat: 20, status: {<<: *ready, podIP: 10.2.0.$i, podIPs: null}}
    - create: Service web
      spec:
        ports:
        - {name: p1, port: 1, targetPort: p1}
        - {name: p2, port: 2, targetPort: p2}
        - {name: p3, port: 3, targetPort: p3}
        - {name: p4, port: 4, targetPort: p4}
        - {name: p5, port: 5, targetPort: p5}
        - {name: p6, port: 6, targetPort: p6}
        - {name: p7, port: 7, targetPort: p7}
        - {name: p8, port: 8, targetPort: p8}
        - {name: p9, port: 9, targetPort: p9}
        - {name: p10, port: 10, targetPort: p10}
        - {name: p11, port: 11, targetPort: p11}
        - {name: p12, port: 12, targetPort: p12}
        - {name: p13, port: 13, targetPort: p13}
        - {name: p14, port: 14, targetPort: p14}
        - {name: p15, port: 15, targetPort: p15}
        - {name: p16, port: 16, targetPort: p16}
        - {name: p17, port: 17, targetPort: p17}
        - {name: p18, port: 18, targetPort: p18}
        - {name: p19, port: 19, targetPort: p19}
        - {name: p20, port: 20, targetPort: p20}
    - {patch: Service web, spec: {publishNotReadyAddresses: true}}
  automatic-hints:
    replaces: [endpointslice-controller]
    nodes: 2
    steps:
    - {patch: Node node-$i, repeat: 2, metadata: {labels: {topology.kubernetes.io/zone: zone-$i}}, rest: false}
    - {create: Pod web-$i, repeat: 4, spec: {nodeName: node-1}, rest: false}
    - {create: Service web, metadata: {annotations: {service.kubernetes.io/topology-mode: Auto}}}
    - {add-node: {name: node-3, labels: {topology.kubernetes.io/zone: zone-1}}}
    - {patch: Service web, metadata: {annotations: null}}
