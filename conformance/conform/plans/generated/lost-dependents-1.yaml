# The slice that mirrors some Endpoints and the ephemeral claim of a pod come back after their deletion.
replaces: [endpointslice-mirroring-controller, ephemeral-volume-controller]
nodes: 1
steps:
- create: {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {ports: [{name: a, port: 80}]}}
  optional: true
  rest: false
- apply:
    apiVersion: v1
    kind: Endpoints
    metadata: {name: web}
    subsets: [{notReadyAddresses: [{ip: 192.0.2.2}], ports: [{name: a, port: 80}]}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-1}
    spec:
      containers: [{name: app, image: app}]
      schedulerName: other
      volumes: [{name: cache, ephemeral: {volumeClaimTemplate: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}}]
  optional: true
- delete: {apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {}}
  select: {labels: {}, index: 0}
  optional: true
  rest: false
- delete: {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: pod-1-cache}}
  optional: true
