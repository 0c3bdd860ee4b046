# A Secret gets the token of its account, and is deleted with it. Another one names no account that exists.
logged: [serviceaccounts, secrets]
bodies: [secrets]
setup:
- {apiVersion: v1, kind: ServiceAccount, metadata: {name: robot}}
steps:
- create:
    apiVersion: v1
    kind: Secret
    metadata: {name: robot, annotations: {kubernetes.io/service-account.name: robot}}
    type: kubernetes.io/service-account-token
- create:
    apiVersion: v1
    kind: Secret
    metadata: {name: orphan, annotations: {kubernetes.io/service-account.name: nobody}}
    type: kubernetes.io/service-account-token
- create:
    apiVersion: v1
    kind: Secret
    metadata: {name: brief, annotations: {kubernetes.io/service-account.name: robot}}
    type: kubernetes.io/service-account-token
- request: {method: DELETE, path: /api/v1/namespaces/default/secrets/brief}
- request: {method: DELETE, path: /api/v1/namespaces/default/serviceaccounts/robot}
- request: {method: DELETE, path: /api/v1/namespaces/default/serviceaccounts/default}
