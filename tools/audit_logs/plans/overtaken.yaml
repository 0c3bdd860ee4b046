# A patch that adds a finalizer overtakes a deletion, under a watch. The object is removed with its finalizer.
logged: [serviceaccounts]
watched: serviceaccounts
steps:
- create: {apiVersion: v1, kind: ServiceAccount, metadata: {name: a}}
- race:
  - {method: DELETE, path: /api/v1/namespaces/default/serviceaccounts/a}
  - method: PATCH
    path: /api/v1/namespaces/default/serviceaccounts/a
    content_type: application/merge-patch+json
    body: {metadata: {finalizers: [example.com/keep]}}
