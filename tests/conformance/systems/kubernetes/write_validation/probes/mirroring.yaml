defaults: {replaces: [endpointslice-mirroring-controller], needs: [], nodes: 1}
templates:
  Service: {spec: {ports: [{port: 80}]}}
  Endpoints:
    subsets:
    - addresses: [{ip: 10.1.0.1, hostname: first, nodeName: node, targetRef: {kind: Pod, name: db}}, {ip: "fd00::1"}]
      notReadyAddresses: [{ip: 10.1.0.2}]
      ports: [{port: 80}]
anchors:
- &labels {kubernetes.io/service-name: db, endpointslice.kubernetes.io/managed-by: endpointslicemirroring-controller.k8s.io}
- &slice {select: {labels: *labels}}
probes:
  tampering:
    steps:
    - {create: Service db}
    - {create: Endpoints db}
    - {patch: EndpointSlice 0, <<: *slice, endpoints: []}
    - {create: EndpointSlice twin, metadata: {labels: *labels}, addressType: IPv4, ports: [{name: "", port: 80}]}
    - {delete: EndpointSlice 0, <<: *slice, faults: [expire]}
    - {patch: Endpoints db, metadata: {labels: {tier: back}}, faults: [hold endpointslices.discovery.k8s.io 2]}
    - {patch: Endpoints db, metadata: {labels: null}}
    - {patch: EndpointSlice 0, <<: *slice, metadata: {labels: {kubernetes.io/service-name: null}}}
    - {delete: Service db, faults: [expire]}
    - {create: Namespace team}
    - {create: Endpoints db, metadata: {namespace: team}}
    - {create: Service db, metadata: {namespace: team}, faults: [hold services 2]}
    - {delete: Namespace team}
