# A patch that adds a finalizer races with a deletion, under a watch. In the recording, no patch has overtaken its deletion.
logged: [serviceaccounts]
watched: serviceaccounts
steps:
- {create: {apiVersion: v1, kind: ServiceAccount, metadata: {name: a}}, rest: false}
- race:
  - &keep
    method: PATCH
    path: /api/v1/namespaces/default/serviceaccounts/a
    content_type: application/merge-patch+json
    body: {metadata: {finalizers: [example.com/keep]}}
  - {method: DELETE, path: /api/v1/namespaces/default/serviceaccounts/a}
- {create: {apiVersion: v1, kind: ServiceAccount, metadata: {name: b}}, rest: false}
- race:
  - {method: DELETE, path: /api/v1/namespaces/default/serviceaccounts/b}
  - {<<: *keep, path: /api/v1/namespaces/default/serviceaccounts/b}
- {create: {apiVersion: v1, kind: ServiceAccount, metadata: {name: c}}, rest: false}
- race:
  - {<<: *keep, path: /api/v1/namespaces/default/serviceaccounts/c}
  - {method: DELETE, path: /api/v1/namespaces/default/serviceaccounts/c}
- {create: {apiVersion: v1, kind: ServiceAccount, metadata: {name: d}}, rest: false}
- race:
  - {method: DELETE, path: /api/v1/namespaces/default/serviceaccounts/d}
  - {<<: *keep, path: /api/v1/namespaces/default/serviceaccounts/d}
- {create: {apiVersion: v1, kind: ServiceAccount, metadata: {name: e}}, rest: false}
- race:
  - {<<: *keep, path: /api/v1/namespaces/default/serviceaccounts/e}
  - {method: DELETE, path: /api/v1/namespaces/default/serviceaccounts/e}
- {create: {apiVersion: v1, kind: ServiceAccount, metadata: {name: f}}, rest: false}
- race:
  - {method: DELETE, path: /api/v1/namespaces/default/serviceaccounts/f}
  - {<<: *keep, path: /api/v1/namespaces/default/serviceaccounts/f}
- {create: {apiVersion: v1, kind: ServiceAccount, metadata: {name: g}}, rest: false}
- race:
  - {<<: *keep, path: /api/v1/namespaces/default/serviceaccounts/g}
  - {method: DELETE, path: /api/v1/namespaces/default/serviceaccounts/g}
- {create: {apiVersion: v1, kind: ServiceAccount, metadata: {name: h}}, rest: false}
- race:
  - {method: DELETE, path: /api/v1/namespaces/default/serviceaccounts/h}
  - {<<: *keep, path: /api/v1/namespaces/default/serviceaccounts/h}
