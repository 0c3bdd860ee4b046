# An admission policy rejects what controllers request: a new pod, the deletion of one, a binding, and the range of a node.
nodes: 1
logged: [nodes, pods, replicasets]
flags: {allocate-node-cidrs: "true", cluster-cidr: 10.244.0.0/16}
steps:
- create:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata: {name: web}
    spec:
      replicas: 1
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: &pod {automountServiceAccountToken: false, containers: [{name: web, image: web}]}
- request:
    method: POST
    path: /apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies
    body:
      metadata: {name: closed}
      spec:
        matchConstraints:
          resourceRules:
          - {operations: [CREATE, DELETE], apiGroups: [""], apiVersions: [v1], resources: [pods, pods/binding]}
          - {operations: [UPDATE], apiGroups: [""], apiVersions: [v1], resources: [nodes]}
        validations:
        - reason: Forbidden
          expression: >-
            request.resource.resource == 'nodes' ? has(object.spec.podCIDR) == has(oldObject.spec.podCIDR)
            : request.userInfo.username == 'admin'
- request:
    method: POST
    path: /apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings
    body: {metadata: {name: closed}, spec: {policyName: closed, validationActions: [Deny]}}
- request: &scale
    method: PATCH
    path: /apis/apps/v1/namespaces/default/replicasets/web
    content_type: application/merge-patch+json
    body: {spec: {replicas: 2}}
- request: {<<: *scale, body: {spec: {replicas: 0}}}
- {create: {apiVersion: v1, kind: Pod, metadata: {name: single}, spec: *pod}, rest: false}
- {create: {apiVersion: v1, kind: Node, metadata: {name: bare}}, rest: false}
- wait: 1
- request: {method: DELETE, path: /apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings/closed}
- request: {method: DELETE, path: /api/v1/nodes/bare}
