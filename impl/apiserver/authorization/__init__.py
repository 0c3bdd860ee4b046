"""Authorization decides whether a user may make a request.

RBAC follows Kubernetes in these details:

- 403 comes before 404 and 422. `list` gives neither `get` nor `watch`.
- `pods` excludes `pods/status`. `*/scale` is a wildcard, `pods/*` is not.
- `resourceNames` allow a list or watch only with the field selector `metadata.name`, and never a POST.
- A PUT or an apply that creates its object also needs `create`. So do `exec`, `attach` and `port-forward` over WebSockets.
- Writing a role needs all of its rules, or the verb `escalate`. Writing a binding needs all rules of its role, or `bind`.
- Approving or signing a CertificateSigningRequest needs `approve` or `sign` on its signer.

A new server has the ClusterRoles and bindings (impl/apiserver/authorization/built_in.py) of its release, and the Roles of
`kube-system`, without `system:controller:*`. Each start restores deleted ones and removed rules, unless the annotation
`rbac.authorization.kubernetes.io/autoupdate` is `false`.

A controller gives each ClusterRole with an `aggregationRule` the rules of the ClusterRoles that it selects. `view`, `edit` and
`admin` are such roles, so with `--api-only` they stay empty, as in envtest.
"""
